using System.Diagnostics;
using Chirps.Channels.Stores;

namespace Chirps.Channels.Timed;

/// <summary>The store's clock, which alone decides what is due. This node's clock only tells when to ask it. Thread-safe.</summary>
internal sealed class StoreClock(StoreLink link, TimeProvider time)
{
    /// <summary>After this time the clock is read again, because it may have been set.</summary>
    public static readonly TimeSpan ReadInterval = TimeSpan.FromMinutes(1);

    private volatile Reading? _last;

    /// <summary>The store's time according to its last answer. A wrong estimate makes a message late, but never early.</summary>
    public DateTimeOffset Estimate => _last is { } last ? last.Time + AgeOf(last) : time.GetUtcNow();

    public bool IsRecent => _last is { } last && AgeOf(last) < ReadInterval;

    /// <summary>Returns a time that the store has reached.</summary>
    /// <exception cref="StoreException">The store failed.</exception>
    public async Task<DateTimeOffset> ReadAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        var now = await link.ReadClockAsync(store, cancellationToken).ConfigureAwait(false);
        _last = new Reading(now, time.GetTimestamp(), Stopwatch.GetTimestamp());
        return now;
    }

    /// <summary>A test can advance the host's clock, or stop it while that of the store runs.</summary>
    private TimeSpan AgeOf(Reading reading)
        => TimeSpan.FromTicks(Math.Max(time.GetElapsedTime(reading.OnHostClock).Ticks, Stopwatch.GetElapsedTime(reading.OnSystemClock).Ticks));

    private sealed record Reading(DateTimeOffset Time, long OnHostClock, long OnSystemClock);
}
