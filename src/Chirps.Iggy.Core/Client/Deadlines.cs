using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Client;

/// <summary>Deadlines as timestamps of a clock.</summary>
internal static class Deadlines
{
    /// <summary>The longest wait that .NET timers support: 24 days.</summary>
    private static readonly TimeSpan _waitMax = TimeSpan.FromMilliseconds(int.MaxValue);

    /// <summary>Returns the deadline of a call that starts now.</summary>
    public static long DeadlineIn(this TimeProvider time, TimeSpan timeout) => time.GetTimestamp() + (long)(Capped(timeout).TotalSeconds * time.TimestampFrequency);

    /// <summary>Returns the time until a deadline; zero if it has passed.</summary>
    public static TimeSpan TimeLeft(this TimeProvider time, long deadline)
    {
        var left = time.GetElapsedTime(time.GetTimestamp(), deadline);
        return left < TimeSpan.Zero ? TimeSpan.Zero : left;
    }

    /// <summary>Limits a timeout to what timers support.</summary>
    public static TimeSpan Capped(TimeSpan timeout) => timeout < _waitMax ? timeout : _waitMax;

    /// <summary>Enters a semaphore on behalf of a request that was not sent yet.</summary>
    /// <exception cref="IggyException">The deadline has passed.</exception>
    public static ValueTask EnterAsync(this SemaphoreSlim semaphore, IggyCommand command, TimeProvider time, long deadline, CancellationToken cancellationToken)
    {
        return semaphore.Wait(0, CancellationToken.None) ? ValueTask.CompletedTask : WaitAsync(semaphore, command, time.TimeLeft(deadline), cancellationToken);

        static async ValueTask WaitAsync(SemaphoreSlim semaphore, IggyCommand command, TimeSpan timeout, CancellationToken cancellationToken)
        {
            if (!await semaphore.WaitAsync(timeout, cancellationToken).ConfigureAwait(false))
            {
                throw IggyException.Late(command, written: false);
            }
        }
    }
}
