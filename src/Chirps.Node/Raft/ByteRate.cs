using System.Diagnostics;

namespace Chirps.Node.Raft;

/// <summary>Limits the bytes per second, without bursts: each part waits until the rate allows it.</summary>
internal sealed class ByteRate(int bytesPerSecond)
{
    private readonly Lock _gate = new();
    private long _freeAt = Stopwatch.GetTimestamp(); // when the rate allows the next part

    /// <summary>Reserves the next bytes.</summary>
    /// <returns>How long to wait before sending them.</returns>
    public TimeSpan Take(int bytes)
    {
        lock (_gate)
        {
            var now = Stopwatch.GetTimestamp();
            var start = Math.Max(now, _freeAt);
            _freeAt = start + (long)((double)bytes / bytesPerSecond * Stopwatch.Frequency);
            return Stopwatch.GetElapsedTime(now, start);
        }
    }
}
