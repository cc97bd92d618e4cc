using System.Runtime.InteropServices;

namespace Chirps.Quic;

/// <summary>Detects repeated first flights (RFC 8446 section 8.2), whose early data is rejected. Any thread.</summary>
/// <remarks>OpenSSL rejects first flights that arrive more than ten seconds after they were created, so this class stores each one for that long.
/// When there are too many to store, early data is rejected, which is safe and only costs time.</remarks>
/// <param name="counters">Counts the rejected flights.</param>
internal sealed class ReplayGuard(EndpointCounters counters)
{
    /// <summary>OpenSSL's ten seconds, and two for rounding on both sides.</summary>
    private const int WindowSeconds = 12;
    private const int Capacity = 65_536;

    private readonly Lock _lock = new();
    private readonly HashSet<UInt128> _seen = [];

    // In the order of arrival, which is also that of expiry: each is stored for the same time.
    private readonly Queue<(UInt128 Key, long Expires)> _order = new();

    /// <summary>Stores a first flight.</summary>
    /// <param name="random">The client's random bytes, which are authenticated with the key of its ticket.</param>
    /// <returns>False when it was seen before, or cannot be stored.</returns>
    public bool TryAdd(ReadOnlySpan<byte> random) => TryAdd(MemoryMarshal.Read<UInt128>(random), DateTimeOffset.UtcNow.ToUnixTimeSeconds());

    internal bool TryAdd(UInt128 id, long now)
    {
        lock (_lock)
        {
            while (_order.TryPeek(out var oldest) && oldest.Expires < now)
            {
                _order.Dequeue();
                _seen.Remove(oldest.Key);
            }

            if (_seen.Count >= Capacity || !_seen.Add(id))
            {
                counters.ReplayRefused();
                return false;
            }

            _order.Enqueue((id, now + WindowSeconds));
            return true;
        }
    }
}
