using Chirps.Node;

namespace Chirps.Channels.Subscribing;

/// <content>Determines the progress to store at the server.</content>
internal sealed partial class PartitionPositions
{
    /// <summary>The offset of a topic is stored when it is this many messages ahead of the stored one. This limits how many messages are delivered again after a crash.</summary>
    private const ulong AheadMax = 128;

    /// <summary>The same limit while only messages of other topics arrive. Its offset only saves reading past other messages after a restart.</summary>
    private const ulong PassedMax = 10_000;

    /// <summary>Whether messages expire. A subscriber then needs its offset even if it has had no message, or it would report the removed ones as a gap.</summary>
    public bool HasRetention { get; init; }

    /// <summary>The number of topics that have an offset of their own at the server.</summary>
    public int StoredTopics
    {
        get
        {
            lock (_gate)
            {
                return _topics.Values.Count(static state => state.Stored > 0);
            }
        }
    }

    /// <summary>
    /// Returns the progress to store: the offset before which all subscribers have processed everything, and the offsets of topics that are further.
    /// For a topic with offset 0, the stored one can be deleted.
    /// </summary>
    /// <param name="isLast">Whether to include small differences that are not worth storing while reading continues.</param>
    public (ulong Mark, List<(string Topic, ulong Done)> Ahead) Progress(bool isLast)
    {
        lock (_gate)
        {
            // If a topic has a current subscriber, its position covers those of ended subscriptions.
            _positions.RemoveAll(position => position.HasEnded && position.Open == 0 && !position.Subscription.ResumesAfterRestart
                && (_byTopic.ContainsKey(position.Topic) || (_ofAllTopics.Length > 0 && position.Topic == MeshSubscription.AllTopics)));
            var topics = _positions.GroupBy(static position => position.Topic, StringComparer.Ordinal).Select(static group => (
                Topic: group.Key,
                Done: group.Min(static position => position.Done),
                HasFinished: group.Aggregate(false, static (had, position) => position.TakeFinished() | had),
                HasEnded: group.Any(static position => position.HasEnded),
                IsOver: group.All(static position => position is { HasEnded: true, Subscription.ResumesAfterRestart: false }),
                LastEnd: group.Max(static position => position.LastEnd))).ToList();

            // The lowest of all: what subscribers have not processed, what waits for a subscriber, and what was not scanned.
            _mark = topics.Select(static topic => topic.Done).Append(_swept).Append(_topics.Values.Min(static state => state.Waiting) ?? ulong.MaxValue).Min();
            var subscribed = topics.Select(static topic => topic.Topic).ToHashSet(StringComparer.Ordinal);
            topics.AddRange(_topics.Where(state => state.Value.Stored > 0 && !subscribed.Contains(state.Key))
                .Select(static state => (state.Key, state.Value.Reached, false, true, true, state.Value.LastEnd)));

            var ahead = new List<(string, ulong)>();
            foreach (var (topic, done, hasFinished, hasEnded, isOver, lastEnd) in topics)
            {
                var stored = _topics.GetValueOrDefault(topic)?.Stored ?? 0;
                var whileReading = hasFinished ? AheadMax : PassedMax;
                var repeatsNothing = RepeatsNothing(topic, lastEnd);
                var isFinal = (isLast || hasEnded) && (HasRetention || !repeatsNothing);
                var unstoredMax = isFinal ? 0 : whileReading;
                if (done <= _mark || (isOver && repeatsNothing))
                {
                    ahead.AddRange(stored > 0 ? [(topic, 0)] : []);
                }
                // Each topic costs two offsets at the server, so store it only where many messages would
                // be delivered again. An offset lower than the stored one means that the partition started again.
                else if (stored > done || done - Math.Max(stored, _mark) > unstoredMax)
                {
                    ahead.Add((topic, done));
                }
            }

            return (_mark, ahead);
        }
    }

    /// <summary>Records that the progress is stored. Forgets ended subscriptions that have processed everything, and topics without remaining information.</summary>
    public void Stored(List<(string Topic, ulong Done)> ahead)
    {
        lock (_gate)
        {
            foreach (var (topic, done) in ahead)
            {
                if (ProgressOf(topic) is { } state)
                {
                    state.Stored = done;
                }
            }

            foreach (var position in _positions
                .Where(position => position.HasEnded && position.Done == position.Next)
                .Where(position => RepeatsNothing(position.Topic, position.LastEnd) || position.Next <= Math.Max(_mark, _topics.GetValueOrDefault(position.Topic)?.Stored ?? 0))
                .Where(position => !HoldsSharedOffset(position)).ToArray())
            {
                Release(position);
            }

            foreach (var (topic, state) in _topics)
            {
                if (state.Waiting is null && state.Stored == 0 && (state.Reached <= _mark || RepeatsNothing(topic, state.LastEnd)))
                {
                    _topics.Remove(topic);
                }
            }
        }
    }

    /// <summary>Whether no message after the common offset was delivered for a topic.</summary>
    public bool IsWithoutMessages(string topic)
    {
        lock (_gate)
        {
            return _positions.TrueForAll(position => position.Topic != topic || RepeatsNothing(topic, position.LastEnd));
        }
    }

    /// <summary>Whether a subscriber that starts at the common offset gets no message twice. One with a filter is not given its messages, so they are not known.</summary>
    private bool RepeatsNothing(string topic, ulong lastEnd) => topic.Length > 0 && lastEnd <= _mark;

    /// <summary>Whether another subscriber of the topic could store an offset beyond messages that this one needs after the restart.</summary>
    private bool HoldsSharedOffset(SubscriptionPosition position)
        => position.Subscription.ResumesAfterRestart && _positions.Exists(other => other != position && other.Topic == position.Topic);
}
