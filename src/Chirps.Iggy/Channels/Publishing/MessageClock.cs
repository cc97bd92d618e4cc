using Chirps.Engine.Time;

namespace Chirps.Channels.Publishing;

/// <summary>The hybrid clock for the timestamps of durable messages. Thread-safe.</summary>
internal sealed class MessageClock(TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly HybridClock _clock = new();

    /// <summary>Returns the timestamp for a new message.</summary>
    public HybridTimestamp Next()
    {
        lock (_gate)
        {
            return _clock.Next(time.GetUtcNow().ToUnixTimeMilliseconds());
        }
    }

    /// <summary>Records the timestamp of a message that was read, so that later messages get a higher one.</summary>
    public void Observe(HybridTimestamp seen)
    {
        lock (_gate)
        {
            _clock.Observe(time.GetUtcNow().ToUnixTimeMilliseconds(), seen);
        }
    }
}
