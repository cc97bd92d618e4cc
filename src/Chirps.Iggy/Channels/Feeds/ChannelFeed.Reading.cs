using System.ComponentModel;
using Chirps.Channels.Feeds;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Channels;

/// <content>Reads from the server. All of this runs in one task, so its state needs no lock.</content>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class ChannelFeed
{
    private static readonly TimeSpan _waitMax = TimeSpan.FromMinutes(2);

    private readonly List<FeedPartition> _partitions = [];
    private volatile ChannelPlace? _begin;
    private ulong[] _next = []; // the next offset to request in each partition
    private ulong[] _times = []; // see PartitionPlace.Time
    private long _behind;
    private bool _hasFailed; // whether a partition is waiting for its next attempt
    private bool _isMissing; // whether the last round has found no channel
    private bool _mayBeBehind; // whether the ends may come from a replica
    private StoreConnection _recorded; // the connection on which the reader's name was recorded last

    private async Task ReadAsync()
    {
        using var problem = _services.Health.Track(ProblemKind.Channel, _channel);
        _services.Channels.AddReaders(1);
        await _services.GuardAsync("Reading a channel", () => KeepReadingAsync(problem), _stopping.Token).ConfigureAwait(false);
        _services.Channels.AddReaders(-1);
        _partitions.ForEach(static partition => partition.Dispose());
        if (_member is { } member)
        {
            await member.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task KeepReadingAsync(DurableProblem problem)
    {
        while (!_stopping.IsCancellationRequested)
        {
            var (version, sharesChanged) = (_services.Channels.Version, _sharesChanged.Next);
            try
            {
                var store = _services.Source.Store;
                var hasRead = store is not null && await ReadAsync(store, _stopping.Token).ConfigureAwait(false);
                problem.Clear();
                if (!hasRead)
                {
                    await WaitAsync(store, version, sharesChanged).ConfigureAwait(false);
                }
            }
            catch (Exception exception)
            {
                // Usually the server was lost or replaced. Retry after any error until the feed is stopped, because its reader is waiting.
                _services.Report(problem, exception);
                await _services.PauseAsync(_options.PollInterval, [], _stopping.Token).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Waits until the channel may have changed. Polls instead while a partition is behind or has failed, and where that is quicker and cheap.</summary>
    private Task WaitAsync(IChannelStore? store, long version, Task sharesChanged)
    {
        if (store is null)
        {
            return _services.PauseAsync(_options.PollInterval, [sharesChanged], _stopping.Token);
        }

        var arrivals = _isMissing ? [] : BeginWaits(store);
        Task[] events = [sharesChanged, .. arrivals.OfType<Task>()];
        var isListSlower = arrivals.Contains(null) && _services.Channels.HasFewReaders && store.TryWait(StoreWait.AnyChange) is null;
        return isListSlower || _hasFailed || Interlocked.Read(ref _behind) > 0
            ? _services.PauseAsync(_options.PollInterval, events, _stopping.Token)
            : _services.Channels.WaitAsync(_channel, version, events, _stopping.Token);
    }

    /// <returns>For each partition that this feed reads, its wait; <see langword="null"/> where there is none.</returns>
    private List<Task?> BeginWaits(IChannelStore store)
    {
        List<Task?> arrivals = [];
        foreach (var (index, partition) in _partitions.Index())
        {
            if (partition.Cursor is { } cursor)
            {
                var isAtEnd = cursor.IsDue && partition.End == _next[index];
                var urgency = cursor.IsBusy ? Urgency.Normal : Urgency.Idle;
                arrivals.Add(isAtEnd ? cursor.TryWait(store, _next[index], urgency) : null);
            }
        }

        return arrivals;
    }

    /// <summary>Gets the state of the channel and reads the available messages.</summary>
    /// <returns>Whether there were any.</returns>
    private async Task<bool> ReadAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        // Messages that a wait has brought do not wait for the request below.
        var any = Enumerable.Range(0, _partitions.Count).Any(HasAwaitedMessages) && await ReadRoundAsync(store, cancellationToken).ConfigureAwait(false);

        // The start needs exact ends. Later, an outdated one only delays a poll.
        if (await store.DescribeAsync(_channel, _begin is null ? ExactEnds.All : ExactEnds.None, cancellationToken).ConfigureAwait(false) is not { } channel)
        {
            // A deleted channel has no messages, and has lost the record of this reader.
            (_recorded, _hasFailed, _behind, _isMissing) = (default, false, 0, true);
            return false;
        }

        (_isMissing, _mayBeBehind) = (false, channel.Summary.MayBeBehind);

        // Only once: after a change of the connection or the host, reading continues at _next.
        if (_begin is null)
        {
            await BeginAsync(store, channel.Partitions, cancellationToken).ConfigureAwait(false);
        }

        Update(channel.Partitions);
        await RecordNameAsync(store, cancellationToken).ConfigureAwait(false);
        while (await ReadRoundAsync(store, cancellationToken).ConfigureAwait(false))
        {
            any = true;
        }

        return any;
    }

    /// <summary>Records the reader's name at the server, where other nodes find it. Not needed for nodes and groups.</summary>
    private async Task RecordNameAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        if (_start is not { Name: { } name, Group: null } || DurableChannels.IsReserved(name) || _recorded == store.Connection)
        {
            return;
        }

        await store.TryRegisterAsync(_channel, ReaderKind.Named, name, cancellationToken).ConfigureAwait(false);
        _recorded = store.Connection;
    }

    private void Update(IReadOnlyList<PartitionSummary> partitions)
    {
        if (_next.Length < partitions.Count)
        {
            // All messages in an added partition are newer than the start position.
            Array.Resize(ref _next, partitions.Count);
            Array.Resize(ref _times, partitions.Count);
        }

        while (_partitions.Count < _next.Length)
        {
            _partitions.Add(new FeedPartition(_start.Group is null ? new PartitionCursor(_services, _channel, (uint)_partitions.Count) { WaitMax = _waitMax } : null));
        }

        for (var index = 0; index < partitions.Count; index++)
        {
            _partitions[index].End = partitions[index].End;
            _partitions[index].MessageBytes = partitions[index].MessageBytes;
        }

        Count();
    }

    /// <summary>Polls each partition that is not read to its end. A partition that cannot be read does not delay the others.</summary>
    private async Task<bool> ReadRoundAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        var any = false;
        _hasFailed = false;
        FollowShares();
        for (var index = 0; index < _partitions.Count; index++)
        {
            var partition = _partitions[index];
            if (partition.Cursor is not { } cursor)
            {
                continue;
            }

            _hasFailed |= !cursor.IsDue;
            try
            {
                any |= cursor.IsDue && await ReadAsync(store, index, cursor, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is not (OperationCanceledException or ObjectDisposedException or StoreException { Fault: StoreFault.Replaced }) && store.IsConnected)
            {
                _hasFailed = true;
                cursor.Fail(exception);
                partition.Share?.Claim.ReportFailure(exception, cursor);
            }
        }

        Count();
        return any;
    }

    /// <returns>Whether there were messages or a gap.</returns>
    private async Task<bool> ReadAsync(IChannelStore store, int partition, PartitionCursor cursor, CancellationToken cancellationToken)
    {
        var hasMoved = await cursor.CheckAsync(store, _next[partition], cancellationToken).ConfigureAwait(false) is { } first && GoBack(partition, first);
        var mayHaveMore = _partitions[partition].End != _next[partition] || cursor.HasWaitEnded(_next[partition]) || (_mayBeBehind && cursor.IsPollOverdue);
        hasMoved = hasMoved || (mayHaveMore && await PollAsync(store, partition, cursor, cancellationToken).ConfigureAwait(false));
        cursor.Succeed();
        return hasMoved;
    }

    private bool HasAwaitedMessages(int partition) => _partitions[partition].Cursor?.HasAwaitedMessages(_next[partition]) == true;

    /// <summary>Moves back, because the offsets of a partition have started again.</summary>
    private bool GoBack(int partition, ulong first)
    {
        if (first >= _next[partition])
        {
            return false;
        }

        _recorded = default;
        Add([Gap(partition, first)]);
        return true;
    }

    private async Task<bool> PollAsync(IChannelStore store, int partition, PartitionCursor cursor, CancellationToken cancellationToken)
    {
        var (room, bytes) = await RoomAsync(cancellationToken).ConfigureAwait(false);
        if (room == 0)
        {
            return false;
        }

        var state = _partitions[partition];
        // The server counts messages, but the available space is in bytes. Convert it with the average size.
        var count = (int)Math.Clamp(bytes / state.MessageBytes, 1, Math.Min(room, _options.BatchMax));
        var answer = await cursor.PollAsync(store, _next[partition], count, cancellationToken).ConfigureAwait(false);
        state.End = cursor.End;
        if (answer.IsRestart)
        {
            _ = GoBack(partition, answer.Next);
            return true;
        }

        if (answer.Messages is not { } polled)
        {
            var isGap = answer.Next != _next[partition];
            if (isGap)
            {
                Add([Gap(partition, answer.Next)]);
            }

            return isGap;
        }

        using var messages = polled;
        var items = new List<ChannelItem>(polled.Count);
        foreach (var message in polled)
        {
            // The messages were larger than the average, or a wait has brought more than there is room for. The remaining ones are requested again.
            if (items.Count > 0 && (bytes <= 0 || items.Count >= room))
            {
                break;
            }

            if (message.Offset > _next[partition])
            {
                items.Add(Gap(partition, message.Offset));
            }

            items.Add(Item(partition, message));
            bytes -= items[^1].Bytes;
        }

        Add(items);
        return items.Count > 0;
    }

    private ChannelItem Item(int partition, MessageView message)
    {
        _ = DurableCodec.TryRead(message.UserHeaders, out var header, out _);
        _ = DeadLetterHeaders.TryRead(message.UserHeaders, out var dead);
        (_next[partition], _times[partition]) = (message.Offset + 1, message.BrokerMicroseconds);
        return new ChannelItem(partition, message.Offset, IggyTime.ToInstant(message.BrokerMicroseconds), header, message.Payload.ToArray(), [.. _next], Dead: dead)
        {
            Share = _partitions[partition].Share,
            Times = _isReportedTo ? [.. _times] : null,
        };
    }

    private ChannelItem Gap(int partition, ulong first)
    {
        var gap = new ChannelGap(partition, _next[partition], first, Math.Max(_partitions[partition].End, first));

        // After missing messages, keep the time of the last one that was read. It shows later whether the partition was replaced.
        var lastRead = gap.Wanted == 0 ? PartitionPlace.Expired : _times[partition];
        (_next[partition], _times[partition]) = (first, first > gap.Wanted ? lastRead : 0);
        return new ChannelItem(partition, first, default, default, [], [.. _next], gap) { Share = _partitions[partition].Share, Times = [.. _times] };
    }

    private void Count()
    {
        var behind = 0L;
        for (var index = 0; index < _partitions.Count; index++)
        {
            behind += _partitions[index].Cursor is not null ? (long)(_partitions[index].End - Math.Min(_partitions[index].End, _next[index])) : 0;
        }

        _ = Interlocked.Exchange(ref _behind, behind);
    }

    /// <summary>The state of a partition, except for the next offset.</summary>
    /// <param name="cursor">The cursor of a feed that is not in a group.</param>
    private sealed class FeedPartition(PartitionCursor? cursor) : IDisposable
    {
        /// <summary>Set while a member of a group owns the partition.</summary>
        public SharedPartition? Share { get; set; }

        /// <summary>The cursor; <see langword="null"/> if another member reads the partition.</summary>
        public PartitionCursor? Cursor => cursor ?? Share?.Cursor;

        /// <summary>The offset after the newest message.</summary>
        public ulong End { get; set; }

        /// <summary>The average size of its messages.</summary>
        public long MessageBytes { get; set; } = 1;

        public void Dispose() => cursor?.Dispose();
    }
}
