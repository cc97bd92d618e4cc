using Chirps.Channels.Crashes;
using Chirps.Channels.Reading;
using Chirps.Node;

namespace Chirps.Channels.Subscribing;

/// <summary>
/// Tracks the position of each subscription in one partition and the messages that wait for a subscriber. From these it decides where to read next, which subscriptions get a batch, and
/// what to store. Does no I/O. Thread-safe.
/// </summary>
internal sealed partial class PartitionPositions(string channel, int partition, IDurableSubscribers table, OpenBytes memory, ProgressSignal progress, ChangeSignal room)
{
    /// <summary>The maximum number of topics without a subscriber that are tracked. The messages of other topics are read again when such a topic gets a subscriber.</summary>
    public const int TopicsMax = 10_000;

    /// <summary>The maximum distance from the end for which waiting topics are scanned in advance. Beyond it, a new subscriber searches for its own messages.</summary>
    public const ulong SweepMax = 1_000_000;

    /// <summary>The maximum number of ended subscriptions that can still process their messages. What older ones have not processed goes to the next subscriber of their topic.</summary>
    public const int EndedMax = 1000;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, TopicProgress> _topics = new(StringComparer.Ordinal);
    private readonly List<SubscriptionPosition> _positions = [];
    private Dictionary<string, SubscriptionPosition[]> _byTopic = new(StringComparer.Ordinal);
    private SubscriptionPosition[] _ofAllTopics = [];

    // Offsets of the partition, in ascending order:
    //   _mark              stored at the server; the next process starts here
    //   _swept             between _mark and this, messages may wait for a subscriber: _topics has their topics
    //   positions' Next       the position of each subscription, anywhere from _mark on
    //   _seen.To           later messages were not read yet

    /// <summary>All subscribers have processed everything before this offset.</summary>
    private ulong _mark;

    /// <summary>All waiting topics before this offset are known.</summary>
    private ulong _swept;

    /// <summary>Where this process started to read, and the offset after the newest message that it has read since.</summary>
    private (ulong From, ulong To)? _seen;

    private bool _isNew;

    /// <summary>Passed on to the handlers of subscriptions.</summary>
    public BacklogGuard? Backlog { get; init; }

    /// <summary>Returns the number of unprocessed messages of subscribed topics. Exact for messages that were read; for the rest, messages of all topics are counted.</summary>
    /// <param name="end">The offset after the newest message.</param>
    public long Lag(ulong end)
    {
        lock (_gate)
        {
            var live = _positions.Where(static position => !position.HasEnded).ToArray();
            if (live.Length == 0)
            {
                return 0;
            }

            // The sum of: unprocessed messages that were read, by topic; messages before the position
            // where this process started to read; and messages after the newest one that was read.
            var (from, to) = _seen ?? (live.Min(static position => position.Next), live.Min(static position => position.Next));
            return live.GroupBy(static position => position.Topic, StringComparer.Ordinal).Sum(static topic => topic.Max(static position => position.Open + position.Missed))
                + live.Max(position => (long)(from - Math.Min(from, position.Next)))
                + (long)(end - Math.Min(end, to));
        }
    }

    /// <summary>The topics whose messages wait for a subscriber.</summary>
    public string[] WaitingTopics
    {
        get
        {
            lock (_gate)
            {
                return [.. _topics.Where(static state => state.Value.Waiting is not null).Select(static state => state.Key)];
            }
        }
    }

    /// <summary>The number of messages that wait for a subscriber, among those that were read.</summary>
    public long Waiting
    {
        get
        {
            lock (_gate)
            {
                return _topics.Values.Sum(static state => state.Count);
            }
        }
    }

    /// <summary>Starts with the offset that the server has stored for the node. All subscribers have processed everything before it.</summary>
    /// <param name="mark">The offset after the stored one; <see langword="null"/> if the node has never read the partition.</param>
    public void Begin(ulong? mark)
    {
        lock (_gate)
        {
            // Positions at another server are not valid here. Its subscriptions join again, each from its own stored offset.
            (_mark, _swept, _seen, _isNew) = (mark ?? 0, mark ?? 0, null, mark is null);
            _positions.ForEach(static position => position.End());
            _positions.Clear();
            _topics.Clear();
            Index();
        }
    }

    /// <summary>Returns the topics whose stored offsets must be read from the server.</summary>
    public string[] Unknown(IEnumerable<MeshSubscription> readers)
    {
        lock (_gate)
        {
            return [.. readers.Select(SubscriptionPosition.NameOf).Except(_positions.Select(static position => position.Topic), StringComparer.Ordinal)];
        }
    }

    /// <summary>Adds new subscriptions and marks those that have ended.</summary>
    /// <param name="readers">All current subscriptions.</param>
    /// <param name="stored">The stored offsets of the <see cref="Unknown"/> topics; 0 if there is none.</param>
    public void Join(MeshSubscription[] readers, Dictionary<string, ulong> stored)
    {
        lock (_gate)
        {
            var live = readers.ToHashSet();
            foreach (var position in _positions.Where(position => !position.HasEnded && !live.Contains(position.Subscription)))
            {
                position.End();
            }

            foreach (var position in _positions.Where(static position => position.HasEnded).SkipLast(EndedMax).ToArray())
            {
                Release(position);
            }

            var known = _positions.Where(static position => !position.HasEnded).Select(static position => position.Subscription).ToHashSet();
            foreach (var topic in readers.Where(one => !known.Contains(one)).GroupBy(SubscriptionPosition.NameOf, StringComparer.Ordinal).ToArray())
            {
                var (next, missed) = StartOf(topic.Key, stored.GetValueOrDefault(topic.Key));
                var lastEnd = Math.Min(next, LastEndOf(topic.Key, stored.GetValueOrDefault(topic.Key)));

                // A new subscriber of the topic takes over the messages that the previous one has not processed.
                _positions.RemoveAll(position => position.HasEnded && position.Topic == topic.Key);
                _positions.AddRange(topic.Select(one => new SubscriptionPosition(one, next, memory, progress, room) { Missed = missed, LastEnd = lastEnd, Partition = partition, Backlog = Backlog }));
            }

            Index();
        }
    }

    /// <summary>Returns where to read next: at the position of the foremost subscription that has space, and at that of one of the others, in turn.</summary>
    /// <param name="now">A monotonic time in milliseconds.</param>
    /// <param name="turn">The lowest offset for the other position.</param>
    /// <param name="end">The offset after the newest message, as far as is known.</param>
    public (ulong? Front, ulong? Other) Choose(long now, ulong turn, ulong end)
    {
        lock (_gate)
        {
            var ready = _positions.Where(position => position.IsReady(now)).Select(static position => position.Next).ToList();
            if (ready.Count == 0)
            {
                return default;
            }

            var front = ready.Max();
            _seen ??= (front, front);
            if (_topics.Count < TopicsMax && end - Math.Min(end, _swept) <= SweepMax)
            {
                // Also scan from here for topics without a subscriber. Their messages must wait here, so the mark must not pass them.
                ready.Add(_swept);
            }

            ulong? next = null, lowest = null;
            foreach (var position in ready.Where(position => position < front))
            {
                lowest = Math.Min(lowest ?? position, position);
                if (position >= turn)
                {
                    next = Math.Min(next ?? position, position);
                }
            }

            return (front, next ?? lowest);
        }
    }

    /// <summary>Returns the topic of a subscriber that never disposes its messages, so that older ones count as processed.</summary>
    public string? FindTopicWithoutDispose()
    {
        lock (_gate)
        {
            return _positions.Find(static position => position.NeverDisposes)?.Topic;
        }
    }

    /// <summary>Returns where a new subscriber of a topic starts, and how many messages that were already read are known to wait for it.</summary>
    private (ulong Next, long Missed) StartOf(string topic, ulong stored)
    {
        var former = _positions.Where(position => position.Topic == topic).ToArray();
        var isAll = topic == MeshSubscription.AllTopics;
        TopicProgress[] ofTopic = _topics.TryGetValue(topic, out var one) ? [one] : [];
        var waiting = isAll ? [.. _topics.Values] : ofTopic;
        var missed = waiting.Sum(static state => state.Count);
        var first = waiting.Min(static state => state.Waiting);
        foreach (var state in waiting)
        {
            (state.Waiting, state.Count) = (null, 0);
        }

        if (former.Length > 0)
        {
            return (Math.Min(former.Min(static position => position.Done), first ?? ulong.MaxValue), missed + former.Max(static position => position.Open + position.Missed));
        }

        // A topic with its own stored offset continues there. Otherwise, start with the oldest message that no subscriber has.
        var reached = stored;
        if (_topics.TryGetValue(topic, out var own))
        {
            // From now on, the position of the subscription replaces this value.
            (reached, own.Reached) = (Math.Max(stored, own.Reached), 0);
        }

        if (stored > 0 && ProgressOf(topic) is { } kept)
        {
            kept.Stored = stored;
        }

        // Messages delivered only to subscribers of all topics, or only to those of single topics, are unprocessed until these have finished them.
        var unfinished = _positions.Where(position => isAll || position.Topic == MeshSubscription.AllTopics).Select(static position => position.Done).Append(first ?? _swept).Append(_swept).Min();
        return (Math.Max(Math.Max(reached, _mark), unfinished), missed);
    }

    /// <summary>Returns an offset from which on no message of a topic was delivered before a new subscription.</summary>
    private ulong LastEndOf(string topic, ulong stored)
    {
        // Subscribers of all topics share messages with the others, and which ones is not recorded.
        if (topic == MeshSubscription.AllTopics || _topics.ContainsKey(MeshSubscription.AllTopics) || _positions.Exists(static position => position.Topic == MeshSubscription.AllTopics))
        {
            return ulong.MaxValue;
        }

        return _positions.Where(position => position.Topic == topic).Select(static position => position.LastEnd).Append(stored).Append(_topics.GetValueOrDefault(topic)?.LastEnd ?? 0).Max();
    }

    /// <returns>The entry; <see langword="null"/> if there are too many.</returns>
    private TopicProgress? ProgressOf(string topic)
    {
        if (!_topics.TryGetValue(topic, out var state) && _topics.Count < TopicsMax)
        {
            _topics[topic] = state = new TopicProgress();
        }

        return state;
    }

    /// <summary>Forgets the position of an ended subscription. Its unprocessed messages wait for a new subscriber.</summary>
    private void Release(SubscriptionPosition position)
    {
        _positions.Remove(position);
        var done = position.Done;
        if (ProgressOf(position.Topic) is { } state)
        {
            state.LastEnd = Math.Max(state.LastEnd, position.LastEnd);
            if (done < position.Next)
            {
                (state.Waiting, state.Count) = (Math.Min(state.Waiting ?? done, done), state.Count + position.Open);
            }
            else if (!_positions.Exists(other => other.Topic == position.Topic))
            {
                state.Reached = done;
            }
        }

        // Messages after its position may have no other subscriber, so they must be scanned.
        _swept = Math.Min(_swept, done);
    }

    private void Index()
    {
        var live = _positions.Where(static position => !position.HasEnded).ToArray();
        _ofAllTopics = [.. live.Where(static position => position.Subscription.Topic == MeshSubscription.AllTopics)];
        _byTopic = live.Except(_ofAllTopics)
            .GroupBy(static position => position.Topic, StringComparer.Ordinal)
            .ToDictionary(static group => group.Key, static group => group.ToArray(), StringComparer.Ordinal);
    }
}
