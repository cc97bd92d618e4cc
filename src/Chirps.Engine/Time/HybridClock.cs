using System.ComponentModel;

namespace Chirps.Engine.Time;

/// <summary>A hybrid logical clock: close to the wall clock, and later than every timestamp that it created or observed. Not thread-safe.</summary>
/// <param name="aheadMaxMilliseconds">How far ahead of the wall clock an observed timestamp may be. The limit keeps one wrong clock from advancing all others.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class HybridClock(long aheadMaxMilliseconds = 60_000)
{
    private ulong _last;

    /// <summary>Returns a timestamp for a local event.</summary>
    /// <param name="wallMilliseconds">The wall clock, in milliseconds since the Unix epoch; may go back.</param>
    public HybridTimestamp Next(long wallMilliseconds)
    {
        // An overflowing counter carries into the milliseconds, which keeps the order.
        _last = Math.Max(_last + 1, (ulong)wallMilliseconds << HybridTimestamp.CounterBits);
        return new HybridTimestamp(_last);
    }

    /// <summary>Observes the timestamp of another node. Later local events get later timestamps.</summary>
    /// <param name="wallMilliseconds">The wall clock, in milliseconds since the Unix epoch.</param>
    /// <param name="seen">The timestamp of the other node.</param>
    /// <returns><see langword="false"/>, with nothing changed, when it is too far ahead.</returns>
    public bool Observe(long wallMilliseconds, HybridTimestamp seen)
    {
        if (seen.Milliseconds - wallMilliseconds > aheadMaxMilliseconds)
        {
            return false;
        }

        // The paper counts a receipt as a separate event, which increments the counter. Here Next does that, which every event calls.
        _last = Math.Max(_last, seen.Value);
        return true;
    }
}
