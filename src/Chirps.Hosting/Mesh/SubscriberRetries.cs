using Chirps.Channels.Retries;

namespace Chirps.Hosting;

/// <summary>Decides when the Durable messages of one subscription are retried. Thread-safe.</summary>
/// <remarks>The default outlasts a short outage. It is given once for consecutive failures, because later messages wait, and a run of bad ones would take that time for each.</remarks>
/// <param name="configured">The application's rule; <see langword="null"/> for the default.</param>
internal sealed class SubscriberRetries(RetryRule? configured)
{
    private const long Never = long.MaxValue;

    private static readonly RetryRule _default = new(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(30)) { AttemptsMin = 8 };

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
    /// <param name="isStopping">Whether the host stops.</param>
    public Verdict Judge(Exception failure, int attempts, long since, TimeProvider time, bool isStopping)
    {
        var rule = configured ?? _default;
        var choice = rule.ChoiceFor(failure);
        if (configured is null && !choice.IsFinal)
        {
            since = Math.Min(since, Interlocked.CompareExchange(ref _failingSince, since, Never));
        }

        return rule.Judge(new Failure(attempts, time.GetElapsedTime(since), choice, Random.Shared.NextDouble()) { IsStopping = isStopping });
    }
}
