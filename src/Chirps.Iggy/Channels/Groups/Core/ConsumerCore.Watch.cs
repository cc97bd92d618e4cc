using Chirps.Channels.Retries;

namespace Chirps.Channels.Groups.Core;

/// <summary>What an operator should know about a consumer.</summary>
/// <param name="Long">The attempts that have just reached <see cref="ConsumerSettings.WarnAfter"/>.</param>
/// <param name="Stuck">Those that have just been found to ignore their token.</param>
/// <param name="HasSlowHandlers">Whether a handler has run since the last check.</param>
/// <param name="HasNoPlace">Whether long handlers take all places, and messages wait.</param>
/// <param name="IsFailing">Whether many keys keep failing, or the member has just left its partitions for that reason.</param>
internal readonly record struct Findings(Attempt[] Long, Attempt[] Stuck, bool HasSlowHandlers, bool HasNoPlace, bool IsFailing)
{
    /// <summary>Whether a key has been failing for <see cref="ConsumerSettings.WarnAfter"/>, and that is all.</summary>
    public bool IsLate { get; init; }
}

/// <content>What depends only on the time.</content>
internal sealed partial class ConsumerCore
{
    public const long WatchMilliseconds = 1000;

    /// <summary>For how long a handler may ignore its token, and keys may fail, before that is reported.</summary>
    private const long ReportAfterMilliseconds = 5000;

    private bool _hasProblem;

    /// <summary>Returns when <see cref="Watch"/> and <see cref="TryStart"/> are due. A retry that is overdue waits for a place, a read or a claim.</summary>
    public long NextDue(long now)
    {
        var (due, isWatching) = (long.MaxValue, _running.Count > 0 || _hasProblem);
        foreach (var partition in _partitions)
        {
            if (partition.Work.NextDue is { } retry && retry > now)
            {
                (due, isWatching) = (Math.Min(due, retry), true);
            }
        }

        return isWatching ? Math.Min(due, now + WatchMilliseconds) : due;
    }

    public Findings Watch(long now)
    {
        foreach (var attempt in _running.Where(attempt => attempt.Token.IsCancellationRequested || now >= attempt.TimesOutAt))
        {
            attempt.CanceledAt ??= now;
        }

        Attempt[] stuck = [.. _running.Where(attempt => !attempt.IsStuck && now - attempt.CanceledAt >= ReportAfterMilliseconds)];
        Attempt[] slow = [.. _running.Where(attempt => !attempt.IsLong && now - attempt.StartedAt >= settings.WarnAfter.TotalMilliseconds)];
        Array.ForEach(stuck, static attempt => attempt.IsStuck = true);
        Array.ForEach(stuck, StopAwaiting);
        Array.ForEach(slow, static attempt => attempt.IsLong = true);

        // A message that runs alone takes all places too.
        var keys = _partitions.SelectMany(static partition => partition.Work.Keys);
        var isFull = _running.Count > 0 && (_running.Count >= settings.Concurrency || _alone is not null) && _running.All(static attempt => attempt.IsLong);
        var hasNoPlace = isFull && keys.Any(static key => key.State != KeyState.Running || key.First + 1 < key.End);

        // A pause that the application has chosen is no trouble. A member that has declined gets its partitions back, and should not look healthy in between.
        var failing = keys.Where(key => now - key.FailingSince >= ReportAfterMilliseconds && key.PausedUntil is null);
        var isFailing = (RetryRule.IsOutage(CountFailingKeys()) && RetryRule.IsOutage(failing.Count())) || now - _declinedAt < 2 * PartitionClaim.DeclineMilliseconds;
        var isLate = !isFailing && _failingKeys > 0 && keys.Any(key => now - key.FailingSince >= settings.WarnAfter.TotalMilliseconds && key.PausedUntil is null);
        _hasProblem = hasNoPlace || isFailing || isLate;
        return new Findings(slow, stuck, _running.Any(attempt => now - attempt.StartedAt >= WatchMilliseconds), hasNoPlace, isFailing) { IsLate = isLate };
    }
}
