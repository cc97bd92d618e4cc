using Chirps.Channels.Backend;
using Chirps.Channels.Groups;
using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed.Core;

namespace Chirps.Channels.Timed;

/// <summary>A node's part in delayed messages: it makes their records, and offers to forward them once its mesh has any. Thread-safe.</summary>
/// <remarks>A node learns of the first one by its own call, by a notice of a member, or by one list of the channels at its start.</remarks>
internal sealed class DelayedMessages(ChannelBackend backend) : IAsyncDisposable
{
    /// <summary>Each day needs a channel, and Iggy has 4,096 in a stream.</summary>
    private static readonly TimeSpan _aheadMax = TimeSpan.FromDays(731);

    private static readonly TimeSpan _lookUpPause = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private GuardedLoop? _lookUp;
    private GroupMember? _member;
    private Task _announced = Task.CompletedTask;
    private Task? _stopped;
    private volatile DelayedOwner? _owner;
    private volatile bool _isUsed;

    public StoreClock Clock { get; } = new(backend.Link, backend.Reading.Time);

    public ConfirmedWriter Writer => LazyInitializer.EnsureInitialized(ref field, () => new ConfirmedWriter(backend));

    /// <summary>Whether this node has offered to forward.</summary>
    public bool IsMember => Volatile.Read(ref _member) is not null;

    public bool IsOwner => _owner is not null;

    /// <inheritdoc cref="DelayedOwner.Overdue"/>
    public TimeSpan Overdue => _owner?.Overdue ?? TimeSpan.Zero;

    /// <summary>Returns the id for a new message.</summary>
    /// <exception cref="ArgumentException">The time is too far ahead.</exception>
    public Guid NewId(DateTimeOffset dueAt)
    {
        var now = backend.Reading.Time.GetUtcNow();
        if (dueAt - now > _aheadMax)
        {
            throw new ArgumentException($"dueAt: {dueAt:u} is more than two years ahead");
        }

        // An id has whole milliseconds, and must not be earlier.
        var time = dueAt > now ? dueAt.AddTicks(TimeSpan.TicksPerMillisecond - 1) : now;
        return Guid.CreateVersion7(time);
    }

    /// <summary>Returns the record that delays a message.</summary>
    public OutgoingMessage Delay(Guid id, OutgoingMessage message)
    {
        Use();
        return new OutgoingMessage(TimedChannels.Of(id), DelayedRecords.Message(id, message.Channel, message.Encoded));
    }

    /// <summary>Returns the record that cancels a message.</summary>
    /// <exception cref="ArgumentException">The id is not that of a delayed message.</exception>
    public OutgoingMessage Cancel(Guid id)
    {
        if (!DelayedId.IsValid(id) || DelayedId.DueAt(id) - backend.Reading.Time.GetUtcNow() > 2 * _aheadMax)
        {
            throw new ArgumentException($"id: {id} is not the id of a delayed message");
        }

        backend.Use();
        Use();
        return new OutgoingMessage(TimedChannels.Of(id), DelayedRecords.Canceled(backend.Link.NewMessageId(), id));
    }

    /// <summary>Called when the node begins to use its store.</summary>
    public void Start()
    {
        lock (_gate)
        {
            if (_stopped is null)
            {
                _lookUp = new GuardedLoop("Looking for delayed messages", LookUpAsync, backend.Log, TimeProvider.System);
            }
        }
    }

    /// <summary>Joins, and tells the members, if a list of all channels shows delayed messages.</summary>
    public void Notice(IReadOnlyList<ChannelSummary> channels)
    {
        if (channels.Any(static channel => TimedChannels.DayOf(channel.Name) is not null))
        {
            Use();
        }
    }

    /// <summary>Offers to forward. Before <see cref="Start"/>, that waits for the store.</summary>
    public void Join()
    {
        lock (_gate)
        {
            _isUsed = true;
            if (_lookUp is not null && _stopped is null)
            {
                _member ??= TimerSeat.Join(backend.Reading, "delayed", ForwardAsync);
            }
        }
    }

    /// <summary>Leaves the forwarding to other nodes.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            return new ValueTask(_stopped ??= Task.Run(StopAsync));
        }
    }

    private void Use()
    {
        lock (_gate)
        {
            if (!_isUsed && _stopped is null)
            {
                Join();
                _announced = Task.Run(() => backend.Notices.AnnounceAsync(TimedChannels.Owners));
            }
        }
    }

    private async Task LookUpAsync(CancellationToken stopping)
    {
        while (!_isUsed)
        {
            var changed = backend.Link.Changed.Next;
            if (await backend.Link.TryAsync(ListAsync, backend.RequestTimeout).ConfigureAwait(false))
            {
                return;
            }

            await Waits.ForAnyAsync([changed], _lookUpPause, TimeProvider.System, stopping).ConfigureAwait(false);
            stopping.ThrowIfCancellationRequested();
        }

        Join();

        async Task ListAsync(IChannelStore store)
        {
            try
            {
                Notice(await store.ListAsync(stopping).ConfigureAwait(false));
            }
            catch (StoreException refusal) when (refusal.IsRefusal)
            {
                // Some accounts may not list channels. After a refusal that passes, the list of the caretaker finds the days.
            }
        }
    }

    private async Task ForwardAsync(CancellationToken revoked)
    {
        var owner = _owner = new DelayedOwner(backend.Reading, backend.Link, Clock);
        try
        {
            await owner.RunAsync(revoked).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.CompareExchange(ref _owner, null, owner);
        }
    }

    private async Task StopAsync()
    {
        await _announced.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var part in new IAsyncDisposable?[] { _lookUp, _member }.OfType<IAsyncDisposable>())
        {
            await part.DisposeAsync().ConfigureAwait(false);
        }
    }
}
