using Chirps.Channels.Crashes;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Subscribing;

/// <summary>Reads this node's inbox and the broadcast channel for its subscribers, with one <see cref="PartitionReader"/> for each partition.</summary>
internal sealed partial class ChannelReader : IAsyncDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ReaderContext _context;
    private readonly Task _running;
    private readonly List<BacklogGuard> _backlogs = [];
    private volatile PartitionReader[] _readers = []; // replaced only by RunAsync and never modified, so it can be read without a lock

    public ChannelReader(ReaderContext context)
    {
        _context = context;
        _running = Task.Run(() => context.Reading.GuardAsync("Finding partitions", RunAsync, _stopping.Token));
    }

    /// <summary>Returns the number of messages in the inbox, or in the broadcast channel, that subscribers have not processed.</summary>
    public long Lag(bool inbox) => _readers.Where(reader => DurableChannels.IsInbox(reader.Channel) == inbox).Sum(static reader => reader.Lag);

    /// <summary>Returns the highest number of offsets that this node has stored in a partition of the broadcast channel.</summary>
    public int BroadcastOffsets() => _readers.Where(static reader => reader.Channel == DurableChannels.Broadcast).Select(static reader => reader.StoredOffsets).DefaultIfEmpty(1).Max();

    /// <summary>The number of messages whose topics have no subscriber.</summary>
    public long Waiting => _readers.Sum(static reader => reader.Waiting);

    /// <summary>The size of the messages in the queues of subscribers, in bytes.</summary>
    public long Bytes => _context.Memory.Count;

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        await Task.WhenAll(_readers.Select(static reader => reader.DisposeAsync().AsTask())).ConfigureAwait(false);
        await Task.WhenAll(_backlogs.Select(static backlog => backlog.RemoveAsync())).ConfigureAwait(false);
        _stopping.Dispose();
    }

    /// <summary>Finds the partitions of both channels. Repeats this after each change of the connection and periodically, because operators can add partitions.</summary>
    private async Task RunAsync()
    {
        string[] channels = [DurableChannels.Inbox(_context.Node.Self), DurableChannels.Broadcast];
        using var inbox = _context.Reading.Health.Track(ProblemKind.Channel, channels[0]);
        using var broadcast = _context.Reading.Health.Track(ProblemKind.Channel, channels[1]);
        while (!_stopping.IsCancellationRequested)
        {
            var changed = _context.Link.Changed.Next;
            var isFound = _context.Link.Store is not null;
            foreach (var channel in isFound ? channels : [])
            {
                isFound &= await FindAsync(channel, channel == DurableChannels.Broadcast ? broadcast : inbox).ConfigureAwait(false);
            }

            var untilRetry = _context.Link.Store is null ? Timeout.InfiniteTimeSpan : _pause;
            await changed.WaitAsync(isFound ? StoreLink.CacheTime : untilRetry, _context.Time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> FindAsync(string channel, DurableProblem problem)
    {
        try
        {
            var partitions = await _context.Link.PartitionsAsync(channel, _stopping.Token).ConfigureAwait(false);
            if (DurableChannels.IsInbox(channel))
            {
                _context.Broadcasts.InboxExists();
            }

            var known = _readers.Count(reader => reader.Channel == channel);
            var backlog = known == 0 ? await BacklogGuard.LoadAsync(_context.Reading, channel, DurableChannels.ReaderOf(_context.Node.Self), _stopping.Token).ConfigureAwait(false) : null;
            if (backlog is not null)
            {
                _backlogs.Add(backlog);
            }

            _readers = [.. _readers, .. Enumerable.Range(known, Math.Max(0, partitions - known)).Select(partition => new PartitionReader(_context, channel, partition, backlog))];
            problem.Clear();
            return true;
        }
        catch (Exception exception)
        {
            // Handle every exception: without its partitions, nothing of the channel is read.
            _context.Reading.Report(problem, exception);
            return false;
        }
    }
}
