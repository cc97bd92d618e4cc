namespace Chirps.Grains.EventStream;

/// <summary>Holds the group at each message of one stream until the <see cref="Pump"/> of every subscription has passed it. Thread-safe.</summary>
internal sealed partial class ActiveStream(EventReader reader, StreamId id)
{
    /// <summary>How long a subscriber may delay the others of its stream. They then read from the store themselves.</summary>
    private static readonly TimeSpan _stallTime = TimeSpan.FromMilliseconds(100);

    /// <summary>After this time, a client no longer delays a handover. It may have ended.</summary>
    private static readonly TimeSpan _clientTime = TimeSpan.FromMilliseconds(500);

    /// <summary>A shorter wait is not worth deferring the message, after which the group must read the stream's later ones again.</summary>
    private static readonly TimeSpan _deferTime = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private Pump[] _pumps = [];
    private Succession? _succession;
    private HeadMessage? _head;
    private string? _key; // set while the reader wakes this stream

    public DeliveryServices Services => reader.Services;

    public PartitionHistory History => reader.History;

    public StreamId Id => id;

    public bool IsBusy => _head is not null || _lookup is { IsCompleted: false } || Array.Exists(_pumps, static pump => pump.IsRunning);

    /// <inheritdoc cref="Chirps.Channels.Groups.IPartitionHandler.HandleAsync"/>
    public async ValueTask<Task?> DeliverAsync(StreamMessage message, CancellationToken cancellationToken)
    {
        try
        {
            await RefreshAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return Task.CompletedTask;
        }

        var head = Begin(new HeadMessage(message, cancellationToken));
        await (_pumps is [{ IsClient: false }] ? head.Settled : SettleAsync(head));
        if (TryEnd(head) is not { } passed)
        {
            return null;
        }

        await passed.WaitAsync(_deferTime, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return TryEnd(head);
    }

    /// <summary>Starts the pumps that have work, without running them on this thread.</summary>
    public void Wake() => Wake(_pumps);

    /// <summary>Returns the head and the offset at which a pump continues. Without a head, the pump has no work, and must end.</summary>
    public (HeadMessage? Head, ulong Offset) WorkOf(Pump pump)
    {
        lock (_gate)
        {
            pump.IsRunning = HasWork(pump) && !_head!.Token.IsCancellationRequested;
            if (!pump.IsRunning && pump.State != PumpState.Passed)
            {
                _head!.IsInterrupted |= !pump.IsRemoved;
                Set(pump, PumpState.Passed);
            }

            return (pump.IsRunning ? _head : null, pump.Owed);
        }
    }

    /// <summary>Records that a subscription is owed nothing before an offset.</summary>
    public void Pass(Pump pump, ulong offset, PumpPlace? place = null)
    {
        lock (_gate)
        {
            (pump.Owed, pump.IsWaiting, pump.Place) = (Math.Max(pump.Owed, offset), false, place ?? pump.Place);
            if (offset > _head?.Message.Offset)
            {
                Set(pump, PumpState.Passed);
            }
        }

        if (_succession is { } succession)
        {
            Wake(succession.After(pump));
        }
    }

    /// <summary>Records that a pump may need a long time for its message.</summary>
    public void Wait(Pump pump)
    {
        lock (_gate)
        {
            pump.IsWaiting = true;
            if (pump.State == PumpState.Working)
            {
                Set(pump, PumpState.Waiting);
            }
        }
    }

    private HeadMessage Begin(HeadMessage head)
    {
        var isAhead = false;
        lock (_gate)
        {
            // Counted as one more pump, so that it does not complete while they join.
            (_head = head).Count(PumpState.Passed, PumpState.Working);
            foreach (var pump in _pumps)
            {
                isAhead |= pump.Owed > head.Message.Offset;
                Join(pump);
            }

            head.Count(PumpState.Working, PumpState.Passed);
            isAhead &= head.IsOpen;
        }

        foreach (var pump in _pumps)
        {
            if (TryStart(pump))
            {
                _ = pump.RunAsync();
            }
        }

        if (isAhead)
        {
            Stall();
        }

        return head;
    }

    /// <summary>The group has found no message of this stream between the former head and this one.</summary>
    private void Join(Pump pump)
    {
        if (pump.Owed <= _head!.Message.Offset && !pump.IsRemoved)
        {
            pump.Owed = _head.Message.Offset;
            Set(pump, pump.IsWaiting ? PumpState.Waiting : PumpState.Working);
        }
    }

    private async Task SettleAsync(HeadMessage head)
    {
        await head.Settled.WaitAsync(_stallTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (head.IsOpen)
        {
            Stall();
            await head.Settled.WaitAsync(_clientTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Array.ForEach(Array.FindAll(_pumps, static pump => pump is { IsClient: true, State: PumpState.Working }), Wait);
        }

        await head.Settled;
    }

    private void Stall()
    {
        lock (_gate)
        {
            if (_head is { IsStalled: false } head)
            {
                head.IsStalled = true;
                reader.Stalled[_key ??= StoredEvents.KeyOf(id)] = this;
                reader.Places.Watch(this);
            }
        }

        Wake();
    }

    /// <returns><see langword="null"/> if all pumps have passed the head; otherwise when to try again.</returns>
    private Task? TryEnd(HeadMessage head)
    {
        lock (_gate)
        {
            if (head.IsOpen || head.IsInterrupted)
            {
                return head.Passed;
            }

            (_head, _groupNext) = (null, head.Message.Offset + 1);
            if (_key is not null)
            {
                reader.Stalled.TryRemove(Interlocked.Exchange(ref _key, null), out _);
            }

            return null;
        }
    }

    private void Wake(IEnumerable<Pump> pumps)
    {
        foreach (var pump in pumps.Where(TryStart))
        {
            _ = Task.Run(pump.RunAsync);
        }
    }

    private bool TryStart(Pump pump)
    {
        lock (_gate)
        {
            var starts = !pump.IsRunning && HasWork(pump);
            pump.IsRunning |= starts;
            return starts;
        }
    }

    private bool HasWork(Pump pump)
    {
        if (_head is not { } head || pump.IsRemoved)
        {
            return false;
        }

        var mayReadAhead = head.IsStalled && pump.Owed > head.Message.Offset && pump.Owed < History.Keys.End && pump.Owed != pump.GapAt;
        return pump.Owed == head.Message.Offset || (mayReadAhead && _succession?.MustWait(pump, head.Message) != true);
    }

    private void Set(Pump pump, PumpState state)
    {
        _head?.Count(pump.State, state);
        pump.State = state;
    }
}
