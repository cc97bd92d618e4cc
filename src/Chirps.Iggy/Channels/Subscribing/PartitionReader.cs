using Chirps.Channels.Crashes;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Node;

namespace Chirps.Channels.Subscribing;

/// <summary>
/// Reads one partition for all subscribers of the node, as decided by <see cref="PartitionPositions"/>. Reads two batches at a time: one at the position of the foremost subscribers, and
/// one at that of another subscriber, in turn. So a slow subscriber catches up without delaying the others. An error affects only this partition.
/// </summary>
internal sealed partial class PartitionReader : IAsyncDisposable
{
    private const int BatchMessages = 512;

    /// <summary>The longest pause while the store waits for the next message.</summary>
    private static readonly TimeSpan _waitMax = TimeSpan.FromSeconds(20);

    /// <summary>How long after the last message or notification the server is polled at the configured interval.</summary>
    private static readonly TimeSpan _busyTime = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Afterwards it is polled this many times less often. Nodes notify each other of what they store, see <see cref="StoreNotifications"/>, so polls only find messages of other programs.
    /// </summary>
    private const int QuietFactor = 10;

    private readonly ReaderContext _context;
    private readonly INodeContext _node;
    private readonly StoreLink _link;
    private readonly int _partition;
    private readonly TimeProvider _time;
    private readonly string _self;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ProgressSignal _progress = new();
    private readonly ChangeSignal _wake = new();
    private readonly PartitionCursor _cursor;
    private readonly PartitionPositions _positions;
    private readonly Task _reading;
    private readonly Task _storing;
    private volatile IChannelStore? _store;
    private StoreIdentity? _identity; // of the store to which the positions belong
    private long _heardAt; // when the last message or notification arrived
    private long _endFetchedAt; // when the end was last requested while nothing was read
    private ulong _turn; // the next batch for slower subscribers is for the lowest position from here on

    /// <summary>Where the last round ended, if it read everything.</summary>
    private ulong? _end;
    private bool _hasJustRead; // whether the last round has moved a position
    private volatile bool _subscribersChanged = true;

    public PartitionReader(ReaderContext context, string channel, int partition, BacklogGuard? backlog)
    {
        (_context, _node, _link, _time, Channel, _partition) = (context, context.Node, context.Link, context.Time, channel, partition);
        _self = DurableChannels.ReaderOf(_node.Membership.Self.Id);
        _cursor = new PartitionCursor(context.Reading, channel, (uint)partition);
        _positions = new PartitionPositions(channel, partition, _node.Subscribers, context.Memory, _progress, _wake)
        {
            HasRetention = _node.Options.Backends.Iggy.Retention > TimeSpan.Zero,
            Backlog = backlog,
        };
        _node.Subscribers.Changed += OnSubscribersChanged;
        _reading = Task.Run(() => context.Reading.GuardAsync("Reading a partition", ReadAsync, _stopping.Token));
        _storing = Task.Run(StoreProgressAsync);
    }

    public string Channel { get; }

    /// <summary>The number of unprocessed messages of subscribed topics.</summary>
    public long Lag => _positions.Lag(_cursor.End);

    /// <summary>The number of messages whose topics have no subscriber.</summary>
    public long Waiting => _positions.Waiting;

    public async ValueTask DisposeAsync()
    {
        _node.Subscribers.Changed -= OnSubscribersChanged;
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _reading.ConfigureAwait(false);
        await _storing.ConfigureAwait(false);
        _cursor.Dispose();
        _stopping.Dispose();
    }

    private void OnSubscribersChanged()
    {
        _subscribersChanged = true;
        _wake.Raise();
    }

    private async Task ReadAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            // Read before checking, so that any later change ends the wait at the end of the round.
            var (changed, wake, notified) = (_link.Changed.Next, _wake.Next, _context.Notifications.Next);
            try
            {
                if (_link.Store is not { } store || !_node.Subscribers.Readers.Any())
                {
                    await Task.WhenAny(changed, wake).WaitAsync(_stopping.Token).ConfigureAwait(false);
                    continue;
                }

                // The order matters: if the partition's offsets started again, positions must be moved back before new subscribers get theirs and anything is read.
                await FindStartAsync(store).ConfigureAwait(false);
                await UpdateSubscriptionsAsync(store).ConfigureAwait(false);
                _hasJustRead = await ReadRoundAsync(store).ConfigureAwait(false);
                _cursor.Succeed();
                if (!_hasJustRead)
                {
                    var arrival = _end is { } end ? _cursor.TryWait(store, end, Urgency.Normal) : null;
                    var interval = _node.Options.Backends.Iggy.PollInterval * (_time.GetElapsedTime(_heardAt) < _busyTime ? 1 : QuietFactor);
                    var pause = arrival is not null ? _waitMax : interval;
                    await Waits.ForAnyAsync([changed, wake, arrival ?? notified], pause, _time, _stopping.Token).ConfigureAwait(false);
                }

                if (notified.IsCompleted)
                {
                    _heardAt = _time.GetTimestamp();
                }
            }
            catch (Exception exception)
            {
                if (!_stopping.IsCancellationRequested)
                {
                    await RecoverAsync(exception).ConfigureAwait(false);
                }
            }
        }
    }

    /// <summary>Pauses this partition after an error, longer each time, unless the connection changes.</summary>
    private async Task RecoverAsync(Exception exception)
    {
        _hasJustRead = false;
        var changed = _link.Changed.Next;
        var wasUnreadable = _cursor.IsUnreadable;
        var pause = _cursor.Fail(exception);
        if (_cursor.IsUnreadable && !wasUnreadable)
        {
            _positions.ReportUnreadable();
        }

        try
        {
            await _link.PartitionsAsync(Channel, _stopping.Token).ConfigureAwait(false);
            if (_link.Store is { } store)
            {
                // Keeps the reported lag correct.
                await _cursor.FetchEndAsync(store, _stopping.Token).ConfigureAwait(false);
            }
        }
        catch (Exception)
        {
            // The next attempt reports the error.
        }

        await changed.WaitAsync(pause, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>At the start and in another store, finds where to start. Otherwise, checks that it is still the same partition.</summary>
    private async Task FindStartAsync(IChannelStore store)
    {
        var identity = await _link.IdentifyAsync(store, isFresh: false, _stopping.Token).ConfigureAwait(false);
        if (_identity is null || (!identity.Is(_identity) && !await _cursor.HasNewestAsync(store, _stopping.Token).ConfigureAwait(false)))
        {
            await BeginAsync(store, identity).ConfigureAwait(false);
        }
        else if (_store != store)
        {
            // The store has moved. Its progress may be older than the positions.
            (_storedMark, _recordedTopics) = (null, []);
        }

        _identity = identity;
        var wasChecked = _store == store && _cursor.IsChecked(store);
        if (await _cursor.CheckAsync(store, 0, _stopping.Token).ConfigureAwait(false) is { } first)
        {
            GoBack(first);
        }

        _store = store;
        if (!wasChecked)
        {
            // Store the progress that could not be stored in the meantime.
            _progress.Passed();
        }
    }

    /// <summary>Starts from the progress in a store. The offsets of a former one do not apply to it.</summary>
    private async Task BeginAsync(IChannelStore store, StoreIdentity identity)
    {
        _store = null; // no progress is stored until the positions belong to this store
        if (_identity is not null && !_link.Continues(_identity, identity) && await _cursor.CheckAsync(store, 0, _stopping.Token).ConfigureAwait(false) is { } first)
        {
            GoBack(first); // the subscribers learn of the gap
        }

        var stored = await store.LoadProgressAsync(Channel, (uint)_partition, _self, _stopping.Token).ConfigureAwait(false);
        var start = stored;
        if (stored is null && _identity is null)
        {
            // Every message in an inbox was meant for this node, so those that have expired are a gap.
            start = Channel == DurableChannels.Broadcast ? await _context.Broadcasts.FindAsync(store, _partition, _stopping.Token).ConfigureAwait(false) : 0;
        }

        _cursor.Begin();
        _positions.Begin(start);
        (_subscribersChanged, _storedMark, _recordedTopics) = (true, stored ?? 0, []);
    }

    /// <summary>Adds new subscriptions and removes those that have ended.</summary>
    private async Task UpdateSubscriptionsAsync(IChannelStore store)
    {
        if (!_subscribersChanged)
        {
            return;
        }

        // Reset before reading the list, so that a subscription that is added now is found in the next round.
        _subscribersChanged = false;
        try
        {
            var readers = _node.Subscribers.Readers.ToArray();
            var stored = new Dictionary<string, ulong>(StringComparer.Ordinal);
            foreach (var topics in _positions.Unknown(readers).Chunk(StoresAtOnce))
            {
                var offsets = await Task.WhenAll(topics.Select(topic => LoadStoredAsync(store, topic))).ConfigureAwait(false);
                topics.Zip(offsets).ToList().ForEach(pair => stored[pair.First] = pair.Second);
            }

            _positions.Join(readers, stored);
        }
        catch
        {
            _subscribersChanged = true;
            throw;
        }
    }

    /// <returns>Whether a position has changed.</returns>
    private async Task<bool> ReadRoundAsync(IChannelStore store)
    {
        var (front, other) = _positions.Choose(Environment.TickCount64, _turn, _cursor.End);
        _end = null;
        if (front is not { } foremost)
        {
            await RefreshEndAsync(store).ConfigureAwait(false);
            return false;
        }

        if (other is not { } position)
        {
            // If the last answer has reached the end, a wait gets the next message sooner than another poll.
            var isAtEnd = _hasJustRead && _cursor.End == foremost && _cursor.TryWait(store, foremost, Urgency.Normal) is not null;
            var hasMoved = !isAtEnd && await PollAsync(store, foremost).ConfigureAwait(false);
            // The store can wait for new messages only at the end of the partition.
            _end = !hasMoved && _cursor.End <= foremost ? foremost : null;
            return hasMoved;
        }

        _turn = position + 1;
        return (await Task.WhenAll(PollAsync(store, foremost), PollAsync(store, position)).ConfigureAwait(false)).Contains(true);
    }

    private async Task<bool> PollAsync(IChannelStore store, ulong from)
    {
        var answer = await _cursor.PollAsync(store, from, BatchMessages, _stopping.Token).ConfigureAwait(false);
        if (answer.IsRestart)
        {
            GoBack(answer.Next);
            return true;
        }

        if (answer.Messages is null && answer.Next == from)
        {
            return false;
        }

        using var messages = answer.Messages;
        var result = messages is null ? _positions.PassOver(from, answer.Next, answer.IsLost) : _positions.Offer(from, messages, _context.Seen);
        if (result.Missing is var (first, last))
        {
            _node.Losses.Count(LossCause.Gap, Losses.Between(first, last + 1));
            ChannelReader.LogMissing(_context.Log, first, last, _partition, Channel);
        }

        if (result.HasMoved)
        {
            _progress.Passed();
        }

        return result.HasMoved;
    }

    /// <summary>Called while all subscribers are full and nothing is read. Requests the end of the partition from time to time, so that the reported lag stays correct.</summary>
    private async Task RefreshEndAsync(IChannelStore store)
    {
        if (_time.GetElapsedTime(_endFetchedAt) >= _busyTime)
        {
            await _cursor.FetchEndAsync(store, _stopping.Token).ConfigureAwait(false);
            _endFetchedAt = _time.GetTimestamp();
        }
    }

    private void GoBack(ulong first)
    {
        ChannelReader.LogEmptied(_context.Log, _partition, Channel, first);
        _positions.GoBack(first);
        (_storedMark, _recordedTopics) = (null, []);
        _progress.Passed();
    }
}
