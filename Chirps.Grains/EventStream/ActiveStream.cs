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
    private Seat[] _seats = [];
    private Succession? _succession;
    private HeadMessage? _head;
    private string? _key; // set while the reader wakes this stream

    public DeliveryServices Services => reader.Services;

    public PartitionHistory History => reader.History;

    public StreamId Id => id;

    public bool IsBusy => _head is not null || _lookup is { IsCompleted: false } || Array.Exists(_seats, static seat => seat.IsRunning);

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

        if (message.Recipients is not null && !HasRecipient(message) && !await TryReturnAsync(message, cancellationToken))
        {
            return Task.CompletedTask;
        }

        var head = Begin(new HeadMessage(message, reader, cancellationToken));
        await (_seats is [{ IsClient: false }] ? head.Settled : SettleAsync(head));
        if (TryEnd(head) is not { } passed)
        {
            return null;
        }

        await passed.WaitAsync(_deferTime, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            var resumed = TryEnd(head);
            if (resumed is not null)
            {
                head.Defer();
            }

            return resumed;
        }
    }

    /// <summary>Makes a new dead letter of a resent one whose subscriber has gone.</summary>
    /// <returns><see langword="false"/> if it was canceled first.</returns>
    public Task<bool> TryReturnAsync(StreamMessage message, CancellationToken cancellationToken)
    {
        var cause = new Orleans.Streams.StreamEventDeliveryFailureException($"The subscriber for which the event was resent has no subscription to stream {id}.");
        return Services.Failures.GiveUpAsync(message.Source!, attempts: 0, cause, () => cancellationToken.IsCancellationRequested);
    }

    /// <summary>Starts the pumps that have work, without running them on this thread.</summary>
    public void Wake() => Wake(_seats);

    /// <summary>Returns where a pump continues; <see langword="null"/> if it has no work, and must end.</summary>
    public PumpWork? WorkOf(Seat seat)
    {
        lock (_gate)
        {
            seat.IsRunning = HasWork(seat) && !_head!.Token.IsCancellationRequested;
            if (!seat.IsRunning && seat.State != PumpState.Passed)
            {
                _head!.IsInterrupted |= !seat.IsRemoved;
                Set(seat, PumpState.Passed);
            }

            return seat.IsRunning ? _head!.Lend(seat.Owed) : null;
        }
    }

    /// <summary>Records that a subscription is owed nothing before an offset.</summary>
    public void Pass(Seat seat, ulong offset, PumpPlace? place = null)
    {
        lock (_gate)
        {
            (seat.Owed, seat.IsWaiting, seat.Place) = (Math.Max(seat.Owed, offset), false, place ?? seat.Place);
            if (offset > _head?.Message.Offset)
            {
                Set(seat, PumpState.Passed);
            }
        }

        if (_succession is { } succession)
        {
            Wake(succession.After(seat));
        }
    }

    /// <summary>Records that a pump may need a long time for its message.</summary>
    public void Wait(Seat seat)
    {
        lock (_gate)
        {
            seat.IsWaiting = true;
            if (seat.State == PumpState.Working)
            {
                Set(seat, PumpState.Waiting);
            }
        }
    }

    /// <summary>Records that a subscription has ended, before the lookup finds that.</summary>
    public void Remove(Seat seat)
    {
        lock (_gate)
        {
            seat.IsRemoved = true;
        }
    }

    private bool HasRecipient(StreamMessage message) => _seats.Where(static seat => !seat.IsRemoved).Select(static seat => seat.Subscription)
        .Any(one => message.IsFor(one.Grain) && one.Lineage.Start.FirstIndexIn(message) != EventPosition.End && !one.HasEndedAt(message));

    private HeadMessage Begin(HeadMessage head)
    {
        var isAhead = false;
        lock (_gate)
        {
            // Counted as one more pump, so that it does not complete while they join.
            (_head = head).Count(PumpState.Passed, PumpState.Working);
            foreach (var seat in _seats)
            {
                isAhead |= seat.Owed > head.Message.Offset;
                Join(seat);
            }

            head.Count(PumpState.Working, PumpState.Passed);
            isAhead &= head.IsOpen;
        }

        foreach (var seat in _seats)
        {
            if (TryStart(seat))
            {
                _ = seat.Pump.RunAsync();
            }
        }

        if (isAhead)
        {
            Stall();
        }

        return head;
    }

    /// <summary>The group has found no message of this stream between the former head and this one.</summary>
    private void Join(Seat seat)
    {
        if (seat.Owed <= _head!.Message.Offset && !seat.IsRemoved)
        {
            seat.Owed = _head.Message.Offset;
            Set(seat, seat.IsWaiting ? PumpState.Waiting : PumpState.Working);
        }
    }

    private async Task SettleAsync(HeadMessage head)
    {
        await head.Settled.WaitAsync(_stallTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (head.IsOpen)
        {
            Stall();
            await head.Settled.WaitAsync(_clientTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Array.ForEach(Array.FindAll(_seats, static seat => seat is { IsClient: true, State: PumpState.Working }), Wait);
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

    private void Wake(IEnumerable<Seat> seats)
    {
        foreach (var seat in seats.Where(TryStart))
        {
            _ = Task.Run(seat.Pump.RunAsync);
        }
    }

    private bool TryStart(Seat seat)
    {
        lock (_gate)
        {
            var starts = !seat.IsRunning && HasWork(seat);
            seat.IsRunning |= starts;
            return starts;
        }
    }

    private bool HasWork(Seat seat)
    {
        if (_head is not { } head || seat.IsRemoved)
        {
            return false;
        }

        var mayReadAhead = head.IsStalled && seat.Owed > head.Message.Offset && seat.Owed < History.Keys.End && seat.Owed != seat.Pump.GapAt;
        return seat.Owed == head.Message.Offset || (mayReadAhead && _succession?.MustWait(seat, head.Message) != true);
    }

    private void Set(Seat seat, PumpState state)
    {
        _head?.Count(seat.State, state);
        seat.State = state;
    }
}
