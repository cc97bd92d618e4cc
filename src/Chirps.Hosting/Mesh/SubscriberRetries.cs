using Chirps.Channels.Retries;

namespace Chirps.Hosting;

/// <summary>Decides when the Durable messages of one subscription are retried. Thread-safe.</summary>
/// <remarks>The default outlasts a short outage. It is given once for consecutive failures, because later messages wait, and a run of bad ones would take that time for each.</remarks>
/// <param name="configured">The application's rule; <see langword="null"/> for the default.</param>
internal sealed class SubscriberRetries(RetryRule? configured)
{
    private const long Never = long.MaxValue;

    private static readonly TimeSpan _outageTime = TimeSpan.FromSeconds(30);
    private static readonly RetryRule _unlimited = new(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(500), TimeSpan.MaxValue);
    private static readonly RetryRule _brief = _unlimited with { AttemptsMax = 8 };

    private long _failingSince = Never;

    public void Succeed()
    {
        if (Volatile.Read(ref _failingSince) != Never)
        {
            Volatile.Write(ref _failingSince, Never);
        }
    }

    /// <param name="failure">The exception of the handler.</param>
    /// <param name="attempts">The number of failed attempts for the message, including this one.</param>
    /// <param name="since">When the first of them failed.</param>
    /// <param name="time">The clock.</param>
    /// <returns>The pause before the next attempt; <see langword="null"/> if this was the last one.</returns>
    public TimeSpan? PauseAfter(Exception failure, int attempts, long since, TimeProvider time)
    {
        var first = Math.Min(since, Interlocked.CompareExchange(ref _failingSince, time.GetTimestamp(), Never));
        var rule = configured ?? (time.GetElapsedTime(first) < _outageTime ? _unlimited : _brief);
        return rule.PauseAfter(attempts, time.GetElapsedTime(since), Random.Shared.NextDouble(), rule.Choose(failure));
    }
}
