namespace Chirps.Iggy.Consumers;

/// <summary>Chooses the timeout of a process's claims. Times are monotonic milliseconds. Not thread-safe.</summary>
/// <remarks>
/// Renewals need the thread pool. Handlers that block it for longer than the timeout would be canceled, begin again, and never finish. So the timeout grows until they do.
/// </remarks>
/// <param name="configured">The timeout while the pool is free.</param>
internal sealed class ClaimTimeouts(long configured)
{
    /// <summary>The longest timeout, unless a longer one is configured. A process that hangs is replaced after it.</summary>
    public const long Max = 120_000;

    /// <summary>How long the pool must have been free before the configured timeout applies again.</summary>
    public const long CalmTime = 15 * 60_000;

    private const int Growth = 4;

    /// <summary>A renewal waits for the pool several times, so a delay of this part of the timeout can make it late.</summary>
    private const int DelayShare = 16;

    private readonly long _configured = configured;
    private long _busyAt;

    public long Current { get; private set; } = configured;

    /// <summary>Records that the claims have lapsed with a timeout.</summary>
    /// <returns>Whether the timeout has grown.</returns>
    public bool Lapsed(long now, long timeout, long poolDelay)
    {
        var longer = Math.Min(timeout * Growth, Max);
        if (poolDelay < timeout / DelayShare || longer <= Current)
        {
            return false;
        }

        (Current, _busyAt) = (longer, now);
        return true;
    }

    /// <summary>Records the state of the pool. Call it about once a second.</summary>
    public void Observe(long now, long poolDelay)
    {
        if (poolDelay >= _configured / DelayShare)
        {
            _busyAt = now;
        }
        else if (now - _busyAt >= CalmTime)
        {
            Current = _configured;
        }
    }
}
