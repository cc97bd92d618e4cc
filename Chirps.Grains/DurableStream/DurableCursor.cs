using System.Diagnostics;
using Chirps.Iggy.Channels;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>The position of one subscription in a channel. Each cursor reads from the server independently, so that subscribers neither wait for nor delay each other.</summary>
/// <remarks>
/// Reading starts with the first <see cref="MoveNext"/>, which always returns false. Orleans creates cursors that it only holds for a while, and
/// it advances a cursor that it creates behind a delivered message by one, to skip a message that does not exist here.
/// </remarks>
internal sealed class DurableCursor(DurableCache cache, StreamId stream, ChannelStart start, string? name) : IQueueCacheCursor
{
    /// <summary>Maximum messages in one call.</summary>
    private const int CallMax = 256;

    /// <summary>Maximum payload bytes taken at once, besides those that the feed reads ahead; a single message may exceed it.</summary>
    private const int TakenBytesMax = 1024 * 1024;

    /// <summary>If a call takes less than this, the next one carries more.</summary>
    private static readonly TimeSpan _quick = TimeSpan.FromMilliseconds(10);

    // Taken from the feed. Those from _next on are not delivered yet; _current carries the first of them.
    private DurableMessage[] _messages = [];
    private int _next;
    private ChannelFeed? _feed;
    private ChannelItem? _gap; // found behind the messages taken, and reported once these are delivered
    private DurableCall? _current;
    private long _begun;
    private int _most = 1; // messages that the next call may carry
    private volatile ulong[]? _done;

    public StreamId Stream { get; } = stream;

    /// <summary>The name under which progress is stored; null when it is not.</summary>
    public string? Name { get; } = name;

    /// <summary>The offset behind the delivered messages, per partition. At first, where reading started; null before that is known.</summary>
    public ulong[]? Done => (cache.IsStopped ? DoneOfCurrent() : null) ?? _done ?? _feed?.Begin;

    /// <summary>Whether there is something to deliver.</summary>
    public bool IsReady => Taken > 0 || _feed is { Waiting: > 0 };

    /// <summary>Messages that are stored and not delivered yet.</summary>
    public long Lag => (_feed?.Lag ?? 0) + Taken;

    private int Taken => Math.Max(0, _messages.Length - _next);

    public bool MoveNext()
    {
        FinishCurrent();
        if (_feed is not { } feed)
        {
            _feed = cache.Open(Stream, start with { Name = Name, Group = DurableToken.GroupOf(Name) });
            return false;
        }

        if (cache.IsStopped || (_next == _messages.Length && !Take(feed)))
        {
            return false;
        }

        (_current, _begun) = (new DurableCall(Stream, _messages, _next, Math.Min(_messages.Length, _next + _most)), Stopwatch.GetTimestamp());
        return true;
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
            cache.Failed(call);
        }
    }

    public void Dispose()
    {
        _done = DoneOfCurrent() ?? _done;
        cache.Forget(this);
        if (_feed is { } feed)
        {
            cache.Close(feed);
        }
    }

    /// <summary>Completes the last call: its messages were delivered or given up, unless it is repeated.</summary>
    private void FinishCurrent()
    {
        if (_current is not { IsRepeated: false } delivered)
        {
            _current = null;
            return;
        }

        _done = Behind(delivered.Token.Positions);
        cache.Metrics.Delivered(delivered.End - _next);
        _next = delivered.End;
        _current = null;

        // The number grows while the subscriber is quick, so that one that takes all events at once gets no more than it handles in a moment.
        _most = Stopwatch.GetElapsedTime(_begun) < _quick ? Math.Min(_most * 2, CallMax) : Math.Max(_most / 2, 1);
    }

    /// <summary>Takes the available messages, up to the next gap.</summary>
    /// <returns>Whether there was a message.</returns>
    /// <exception cref="DurableGapException">The next item is a gap.</exception>
    private bool Take(ChannelFeed feed)
    {
        List<DurableMessage> taken = [];
        var bytes = 0;
        while (_gap is null && taken.Count < CallMax && bytes < TakenBytesMax && feed.TryTake(out var item))
        {
            if (item.Gap is not null)
            {
                _gap = item;
                break;
            }

            taken.Add(DurableMessage.Of(item, Name));
            bytes += item.Payload.Length;
        }

        if (taken.Count == 0 && _gap is { Gap: { } gap } found)
        {
            // Orleans disposes this cursor and in the same turn requests another one, which continues here; then it notifies the subscriber.
            cache.ResumeAt(Stream, new ChannelStart { Positions = found.Positions }, Name);
            throw new DurableGapException(gap.Partition, gap.Wanted, gap.First, gap.End);
        }

        (_messages, _next) = ([.. taken], 0);
        return _messages.Length > 0;
    }

    /// <summary>Returns the position behind the finished messages of the current call. Only for the end of delivery, when no call starts: for a subscriber that takes all events at once, it would be too high for a moment.</summary>
    private ulong[]? DoneOfCurrent() => _current is { } call && call.Current > _next ? Behind(_messages[call.Current - 1].At.Positions) : null;

    /// <summary>Restores the positions of partitions that a member of a group had to give up. They are 0 in its tokens from then on, but its progress there must still be stored.</summary>
    private ulong[] Behind(ulong[] positions)
        => _done is { } before && DurableToken.GroupOf(Name) is not null ? [.. positions.Zip(before, static (now, then) => now == 0 ? then : now)] : positions;
}
