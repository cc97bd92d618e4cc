namespace Chirps.Channels.Groups.Protocol;

/// <summary>Chooses the timeout of a process's claims. Times are monotonic milliseconds. Not thread-safe.</summary>
/// <remarks>
/// A renewal needs the thread pool of this process, and the store. While one of them stalls for longer than the timeout, handlers would be canceled, begin again, and never finish.
/// So the timeout grows until they do.
/// </remarks>
/// <param name="configured">The timeout while renewals are on time.</param>
internal sealed class ClaimTimeouts(long configured)
{
    /// <summary>The longest timeout, unless a longer one is configured. A process that hangs is replaced after it.</summary>
    public const long Max = 120_000;

    /// <summary>The time without a lapse or a busy pool after which the configured timeout applies again.</summary>
    public const long CalmTime = 15 * 60_000;

    /// <summary>How long the return to the configured timeout may wait for running handlers. The process claims no partition meanwhile.</summary>
    public const long ReturnTime = 2000;

    private const int Growth = 4;

    private readonly long _configured = configured;
    private long _busyAt;
    private long? _returningSince;
    private long? _calmSince;

    public long Current { get; private set; } = configured;

    /// <summary>Whether the pool has caused a lapse, and has not been free for a whole timeout since. Handlers need that time to end, and the session to be renewed.</summary>
    public bool IsBlocked { get; private set; }

    /// <summary>Records that claims have lapsed. Each partition reports the same lapse.</summary>
    /// <param name="at">Until when they were valid.</param>
    /// <param name="timeout">Their timeout.</param>
    /// <param name="poolDelay">How long work waits for the pool.</param>
    /// <param name="hasEndedHandler">Whether a handler has given up for that reason.</param>
    /// <returns>Whether the timeout has grown.</returns>
    public bool Lapsed(long at, long timeout, long poolDelay, bool hasEndedHandler)
    {
        // Half the usual delay is enough, because the probe of the pool may start a second after the block.
        (IsBlocked, _calmSince, _busyAt) = (IsBlocked || IsBusy(2 * poolDelay), null, at);
        var longer = Math.Min(timeout * Growth, Max);
        if ((!hasEndedHandler && !IsBusy(poolDelay)) || longer <= Current)
        {
            return false;
        }

        Current = longer;
        return true;
    }

    /// <summary>Records the state of the pool. Call it about once a second.</summary>
    public void Observe(long now, long poolDelay)
    {
        _calmSince = IsBusy(poolDelay) ? null : _calmSince ?? now;
        IsBlocked &= _calmSince is not { } calm || now - calm < _configured;
        if (IsBusy(poolDelay))
        {
            _busyAt = now;
        }
        else if (now - _busyAt >= CalmTime)
        {
            Current = _configured;
        }
    }

    /// <summary>Puts off the return to the configured timeout, which moves all partitions. Call it every second while a slow handler runs.</summary>
    public void Keep(long now) => _busyAt = Math.Max(_busyAt, now + ReturnTime - CalmTime);

    /// <summary>Records the timeout of the current session. If a long handler delays the change to a shorter one, that is put off for another calm time.</summary>
    public void ObserveSession(long now, long timeout)
    {
        _returningSince = Current < timeout ? _returningSince ?? now : null;
        if (now - _returningSince >= ReturnTime)
        {
            (Current, _busyAt, _returningSince) = (timeout, now, null);
        }
    }

    /// <summary>A renewal waits for the pool several times, so a delay of a quarter of the timeout can make it late.</summary>
    private bool IsBusy(long poolDelay) => poolDelay >= _configured / 4;
}
