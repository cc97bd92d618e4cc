using Chirps.Channels.Retries;

namespace Chirps.Channels.Groups.Core;

/// <content>When a member gives up partitions, and how. One cannot move before its running handlers have ended, so it serves its other keys until then.</content>
internal sealed partial class ConsumerCore
{
    /// <summary>After this time with nothing but failures, the cause may be in this member.</summary>
    private const long DeclineAfterMilliseconds = 30_000;

    private readonly Dictionary<IClaimedPartition, Handover> _handovers = [];

    /// <summary>
    /// The keys that have begun to fail since the last success, and when the first one did. Those that failed with another member, or wait for a chosen pause, say nothing about this one.
    /// </summary>
    private (int Keys, long? Since) _streak;
    private long? _declinedAt;

    /// <summary>
    /// Returns whether the member should leave its partitions to others. If they all do, nothing moves. Call it after a failure.
    /// A handler that has outlasted the failed one may be a long job, which the handover would cancel.
    /// </summary>
    public bool Declines(Attempt failed, long now)
    {
        var isDue = RetryRule.IsOutage(Math.Min(_failingKeys, _streak.Keys)) && now - _streak.Since >= DeclineAfterMilliseconds && !(now - _declinedAt < WatchMilliseconds);

        // A move would begin the retries of streams again.
        if (!isDue || settings.OpenPartition is not null || _running.Any(attempt => attempt.StartedAt < failed.StartedAt && !attempt.IsStuck))
        {
            return false;
        }

        _declinedAt = now;
        return true;
    }

    /// <summary>Advances the handover of a revoked partition. Call it after each attempt and every second, until the partition is released.</summary>
    /// <returns>Whether its handlers must be canceled, and whether it has left this consumer.</returns>
    public (bool Cancels, bool IsReleased) HandOver(IClaimedPartition partition, long now)
    {
        var running = _running.Where(attempt => attempt.Partition == partition);
        if (running.All(static attempt => attempt.IsStuck))
        {
            _handovers.Remove(partition);
            _partitions.Remove(partition);
            CountFailingKeys();

            // The next owner gets the messages of stuck handlers, so a late failure here must not make them dead letters.
            return (Cancels: running.Any(), IsReleased: true);
        }

        if (!_handovers.TryGetValue(partition, out var handover))
        {
            _handovers[partition] = handover = new Handover([.. running.Where(static attempt => !attempt.IsStuck && !attempt.Token.IsCancellationRequested)]) { Since = now };
        }

        // A handover that is no longer wanted cancels nothing, as long as other keys are served.
        if (partition.IsStillAssigned && handover.Awaited.Count > 0)
        {
            handover.Since = now;
        }

        // Nothing starts in the last tenth of the time, so that short handlers are not canceled with the long ones.
        var left = settings.HandoverTimeout - TimeSpan.FromMilliseconds(now - handover.Since);
        if (left <= settings.HandoverTimeout / 10)
        {
            handover.Awaited.Clear();
        }

        return (Cancels: left <= TimeSpan.Zero, IsReleased: false);
    }

    private bool IsDraining(IClaimedPartition partition) => _handovers.GetValueOrDefault(partition)?.Awaited.Count == 0;

    /// <summary>Leaves a key to the next owner if another message like this one would be canceled.</summary>
    private void LeaveIfLate(Attempt attempt, long now)
    {
        if (_handovers.GetValueOrDefault(attempt.Partition) is { } handover && now + (now - attempt.StartedAt) - handover.Since >= settings.HandoverTimeout.TotalMilliseconds)
        {
            handover.Late.Add(attempt.Key.Hash);
        }
    }

    private bool IsLeftToNext(IClaimedPartition partition, KeyQueue key) => _handovers.GetValueOrDefault(partition)?.Late.Contains(key.Hash) == true;

    private void StopAwaiting(Attempt attempt) => _handovers.GetValueOrDefault(attempt.Partition)?.Awaited.Remove(attempt);

    /// <param name="Awaited">The attempts that ran when it was requested, and still do. Others start only until these have ended.</param>
    private sealed record Handover(HashSet<Attempt> Awaited)
    {
        public long Since { get; set; }

        public HashSet<ulong> Late { get; } = [];
    }
}
