namespace Chirps.Quic;

/// <summary>The flow-control window of one stream, which grows with the bandwidth and round trip of the path. Times are nanoseconds.</summary>
/// <remarks>
/// The window at least doubles when more than a third of it arrives within the shortest round trip of the path. It must grow before the sender waits for credit: BBR takes
/// such a wait for the limit of the path, and needs many seconds to find that it was wrong. The shortest round trip counts, because queues on the path lengthen the others:
/// windows that follow those only fill the queues, and make BBR collapse where packets are lost.
/// </remarks>
internal struct ReceiveWindow
{
    /// <summary>Minimum size of the window, in round trips of data.</summary>
    private const int Ahead = 3;

    private ulong _roundStart;
    private long _roundBytes;

    /// <summary>Bytes added to the initial window.</summary>
    public long Grown { get; private set; }

    /// <summary>Counts received bytes, and calculates whether the window should grow.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="bytes">The number of received bytes.</param>
    /// <param name="shortestRtt">The shortest round trip measured.</param>
    /// <param name="first">The initial window of the stream.</param>
    /// <param name="most">The maximum window of the stream.</param>
    /// <returns>The bytes by which the window should grow; call <see cref="Grow"/> if they are granted.</returns>
    public long Received(ulong now, int bytes, ulong shortestRtt, long first, long most)
    {
        _roundBytes += bytes;
        var elapsed = now - _roundStart;
        if (elapsed < shortestRtt)
        {
            return 0;
        }

        var perRoundTrip = _roundBytes * ((double)shortestRtt / elapsed);
        (_roundStart, _roundBytes) = (now, 0);
        var window = first + Grown;
        return perRoundTrip * Ahead > window ? Math.Max(0, Math.Min(Math.Max(window, (long)(perRoundTrip * Ahead * 2) - window), most - window)) : 0;
    }

    /// <summary>Records credit that was granted to the peer.</summary>
    public void Grow(long bytes) => Grown += bytes;
}
