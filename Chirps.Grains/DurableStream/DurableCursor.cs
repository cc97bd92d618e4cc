using System.Diagnostics;
using Chirps.Channels.Crashes;
using Chirps.Channels.Reading;
using Chirps.Iggy.Channels;
using Chirps.Node;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>The position of one subscription in a channel. Each cursor reads from the server independently, so that subscribers neither wait for nor delay each other.</summary>
/// <remarks>
/// Reading starts with the first <see cref="MoveNext"/>, which always returns false. Orleans creates cursors that it only holds for a while, and
/// it advances a cursor that it creates behind a delivered message by one, to skip a message that does not exist here.
/// </remarks>
internal sealed class DurableCursor(DurableCache cache, StreamId stream, ChannelStart start, string? name, ChannelFeed? inherited = null) : IQueueCacheCursor
{
    /// <summary>Maximum messages in one call.</summary>
    private const int CallMax = 256;

    /// <summary>Maximum payload bytes taken at once, besides those that the feed reads ahead; a single message may exceed it.</summary>
    private const int TakenBytesMax = 1024 * 1024;

    /// <summary>If a call takes less than this, the next one carries more.</summary>
    private static readonly TimeSpan _quick = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan _timerError = TimeSpan.FromMilliseconds(100);

    // Taken from the feed. Those from _next on are not delivered yet; _current carries the first of them.
    private DurableMessage[] _messages = [];
    private int _next;
    private ChannelFeed? _feed = inherited; // from the cursor before a gap
    private bool _hasMoved;
    private bool _hasPassedFeedOn;
    private ChannelItem? _held; // a gap or a message for another subscriber, which is passed once the messages taken are delivered
    private DurableCall? _current;
    private long _begun;
    private int _most = 1; // messages that the next call may carry
    private volatile ChannelPlace? _done = inherited is null ? null : start.Read;
    private volatile bool _isDisposed;
    private volatile bool _isRewinding = name is null && start is { Positions: null, Reader: null };

    public StreamId Stream { get; } = stream;

    /// <summary>See <see cref="ClosedCursors.NextNumber"/>.</summary>
    public long Number { get; init; }

    /// <summary>The name under which the cache stores progress; null when it does not. The feed stores that of a group.</summary>
    public string? Name { get; private set; } = name switch
    {
        // A subscriber that stays active while its queue moves has the name of the former silo in its tokens. It must not store progress past the others.
        not null when name.StartsWith(DurableToken.NodeReaderPrefix, StringComparison.Ordinal) => cache.Options.SiloReader,
        _ => DurableToken.GroupOf(name) is null ? name : null,
    };

    public bool IsClosed => _isDisposed;

    /// <summary>See <see cref="Identify"/>.</summary>
    public DurableSubscriber? Subscriber { get; private set; }

    /// <summary>Whether the name is from <see cref="SubscriptionReaders"/>.</summary>
    public bool HasOwnReader { get; private set; }

    /// <summary>The place behind the delivered messages. At first, where reading started; null before that is known.</summary>
    public ChannelPlace? Done => (cache.IsStopped ? DoneOfCurrent() : null) ?? _done ?? _feed?.BeginPlace;

    /// <summary><see langword="null"/> if the channel was deleted.</summary>
    public BacklogGuard? Backlog => cache.Backlogs.GetValueOrDefault(Stream);

    /// <summary>Whether there is something to deliver.</summary>
    public bool IsReady => Taken > 0 || _held is not null || _feed is { Waiting: > 0 };

    /// <summary>Messages that are stored and not delivered yet.</summary>
    public long Lag => (_feed?.Lag ?? 0) + Taken;

    /// <summary>Whether it began in the past, has not caught up since, and has no name under which another cursor could continue.</summary>
    public bool IsInUnnamedRewind => _isRewinding && Lag > (_current is { FailingSince: null } call ? call.End - _next : 0); // a running call still ends

    private int Taken => Math.Max(0, _messages.Length - _next);

    public bool MoveNext()
    {
        FinishCurrent();
        if (!_hasMoved || _feed is not { } feed)
        {
            _hasMoved = true;
            _feed ??= cache.Open(Stream, start with { Name = name, Group = DurableToken.GroupOf(name), MovesBetween = cache.Options.Others });
            if (IsReady)
            {
                cache.Announcements.Add(Stream);
            }

            return false;
        }

        _isRewinding = _isRewinding && (_done is null || Lag > 0);
        DropRevoked();
        if (cache.IsStopped || (_next == _messages.Length && !Take(feed)) || _messages[_next].Item.Share is { Claim.IsActive: false })
        {
            return false;
        }

        (_current, _begun) = (new DurableCall(Stream, _messages, _next, Math.Min(_messages.Length, _next + _most), HasEnded) { Cursor = this }, Stopwatch.GetTimestamp());
        DurableBackoff.CurrentCall = _current;
        return true;
    }

    /// <summary>Records whose cursor this is, which only a call filter knows.</summary>
    public void Identify(DurableSubscriber subscriber)
    {
        Subscriber = subscriber;
        cache.Attach(Stream, subscriber.Subscription, this);
    }

    /// <summary>Returns whether a message was resent for another subscriber, or for an earlier pass of a moved group.</summary>
    public bool IsForOther(ChannelItem item) => item.Header.Group is { } target
        && (ResendTarget.IsOther(target, name, Subscriber, cache.Leads) || item.Share?.Origin?.Position?.Skips(item.Header, item.Partition, item.Offset, item.StoredAt) == true);

    public void UseOwnReader(Guid subscription, string reader)
    {
        (Name, HasOwnReader, _isRewinding) = (reader, true, false);
        cache.Release(subscription, this);
    }

    public IBatchContainer GetCurrent(out Exception exception)
    {
        exception = null!;
        return _current!;
    }

    public void Refresh(StreamSequenceToken token)
    {
        // The cursor checks for messages itself.
    }

    public void RecordDeliveryFailure()
    {
        if (_current is { } call)
        {
            call.Fail();

            // Orleans also gives up when the queue moves to another silo, before it tells the provider of that.
            var isOverdue = Stopwatch.GetElapsedTime(_begun) + _timerError >= cache.Options.DeliveryTimeMax;
            call.IsRepeated = call.IsWithdrawn || !(call.IsExhausted || call.HasCrashedTooOften || isOverdue);
            cache.Failed(call);
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        _done = DoneOfCurrent() ?? _done;
        ReportHandled();
        cache.Forget(this);
        if (_feed is { } feed && !_hasPassedFeedOn)
        {
            cache.Close(feed);
        }
    }

    /// <summary>Reports the finished messages of the current call to their group. Only for the end of delivery; see <see cref="DoneOfCurrent"/>.</summary>
    public void ReportHandled() => Finish(_current?.Current ?? _next, isLast: true);

    private bool HasEnded() => _isDisposed || cache.IsStopped;

    /// <summary>Reports the messages before an index as processed.</summary>
    private void Finish(int end, bool isLast = false)
    {
        for (var index = _next; index < end; index++)
        {
            _messages[index].Item.Share?.Finish(_messages[index].Item);
        }

        if (end > _next && !isLast)
        {
            _done = _messages[end - 1].Item.ToPlace();
            cache.Metrics.Delivered(end - _next);
            _next = end;
        }
    }

    /// <summary>Leaves the taken messages of revoked partitions to their next owner.</summary>
    private void DropRevoked()
    {
        if (Taken == 0 || _messages[_next].Item.Share is null)
        {
            return;
        }

        // Each claim is read once, so that no partition keeps an item behind one that was dropped.
        var items = _messages.Skip(_next).Select(static message => message.Item).Append(_held).OfType<ChannelItem>();
        var revoked = items.GroupBy(static item => item.Share).Where(static taken => taken.Key is { Claim.Revoked.IsCompleted: true }).SelectMany(static taken => taken).ToArray();
        if (revoked.Length == 0)
        {
            return;
        }

        (_messages, _next) = ([.. _messages.Skip(_next).Where(message => !revoked.Contains(message.Item))], 0);
        if (revoked.Contains(_held))
        {
            _held = null;
        }

        foreach (var item in revoked)
        {
            item.Share!.Return();
            _held?.Forget(item.Partition);
            Array.ForEach(_messages, message => message.Item.Forget(item.Partition));
        }
    }

    /// <summary>Completes the last call: its messages were delivered or given up, unless it is repeated.</summary>
    private void FinishCurrent()
    {
        if (_current is not { } call)
        {
            return;
        }

        Finish(call.IsRepeated ? call.First : call.End);
        _current = null;

        // The number grows while the subscriber is quick, so that one that takes all events at once gets no more than it handles in a moment.
        _most = Stopwatch.GetElapsedTime(_begun) < _quick ? Math.Min(_most * 2, CallMax) : Math.Max(_most / 2, 1);
    }

    /// <summary>Takes the available messages, up to the next item that is not delivered.</summary>
    /// <returns>Whether there was a message.</returns>
    /// <exception cref="DurableGapException">The next item is a gap.</exception>
    private bool Take(ChannelFeed feed)
    {
        List<DurableMessage> taken = [];
        var bytes = 0;

        // The first call may have to show whose cursor this is, which decides about resent messages.
        var most = Subscriber is null ? 1 : CallMax;
        while (taken.Count < most && bytes < TakenBytesMax && (_held is not null || feed.TryTake(out _held)))
        {
            if (_held.Gap is null && !IsForOther(_held))
            {
                taken.Add(DurableMessage.Of(_held, name));
                bytes += _held.Bytes;
            }
            else if (taken.Count == 0)
            {
                Pass(_held, feed);
            }
            else
            {
                break;
            }

            _held = null;
        }

        (_messages, _next) = ([.. taken], 0);
        return _messages.Length > 0;
    }

    /// <summary>Moves past an item without delivering it. All earlier ones are finished.</summary>
    /// <exception cref="DurableGapException">It is a gap.</exception>
    private void Pass(ChannelItem item, ChannelFeed feed)
    {
        item.Share?.Finish(item);
        _done = item.ToPlace();
        if (item.Gap is not { } gap)
        {
            return;
        }

        cache.Reading.Losses?.Report(LossCause.Gap, Stream.GetKeyAsString()!, Losses.Between(gap.Wanted, gap.First));

        if (name is null && gap.First < gap.Wanted)
        {
            cache.Hold(this, _done);
        }

        // Orleans disposes this cursor and in the same turn requests another one, which continues here; then it notifies the subscriber.
        // This feed knows best what was read in the other partitions.
        _hasPassedFeedOn = item.Share is null;
        cache.ResumeAt(Stream, ChannelStart.At(item.ToPlace()), name, _hasPassedFeedOn ? feed : null);
        throw new DurableGapException(gap.Partition, gap.Wanted, gap.First, gap.End);
    }

    /// <summary>
    /// Returns the position behind the finished messages of the current call.
    /// Only for the end of delivery, when no call starts: for a subscriber that takes all events at once, it would be too high for a moment.
    /// </summary>
    private ChannelPlace? DoneOfCurrent() => _current is { } call && call.Current > _next ? _messages[call.Current - 1].Item.ToPlace() : null;
}
