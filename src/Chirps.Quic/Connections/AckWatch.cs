namespace Chirps.Quic;

/// <summary>Detects that what a connection sends no longer arrives, judged by acknowledgements. Times are nanoseconds; 0 means never.</summary>
/// <remarks>
/// Watches three signs, since each alone misses cases. No acknowledgement at all: the path is gone. Bytes of one stream that stay unacknowledged while others
/// arrive, or several large datagrams lost in a row: the path's MTU has shrunk, and only small packets arrive. ngtcp2 raises the packet size of a path and never
/// lowers it, so such a connection cannot recover.
/// </remarks>
internal sealed class AckWatch
{
    /// <summary>Large datagrams lost in a row that indicate a smaller MTU rather than random loss.</summary>
    public const int LostLargeMax = 8;

    /// <summary>Stream bytes sent more recently than this may still be in flight.</summary>
    public const ulong StreamAckTimeout = 200 * Clock.Millisecond;

    private ulong _latestRtt; // changes with each acknowledgement, which ngtcp2 does not report otherwise
    private ulong _silentSince;
    private ulong _stuckSince;
    private ulong _lostSince;
    private int _lostLarge;

    /// <summary>When data stopped arriving; 0 while it arrives.</summary>
    public ulong Since => Earlier(Earlier(_silentSince, _stuckSince), _lostLarge >= LostLargeMax ? _lostSince : 0);

    /// <summary>Updates the state. Called after a timer has expired, and in every turn while a problem is suspected.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="inFlight">Bytes sent and not acknowledged.</param>
    /// <param name="latestRtt">The latest round trip sample, which changes with each acknowledgement and at no other time.</param>
    /// <param name="oldestStream">The earliest time since when a stream has been waiting for an acknowledgement; 0 when none is.</param>
    public void Check(ulong now, ulong inFlight, ulong latestRtt, ulong oldestStream)
    {
        if (inFlight == 0 || latestRtt != _latestRtt)
        {
            (_silentSince, _latestRtt) = (0, latestRtt);
        }
        else if (_silentSince == 0)
        {
            _silentSince = now;
        }

        _stuckSince = oldestStream != 0 && now - oldestStream > StreamAckTimeout ? oldestStream : 0;
    }

    /// <summary>Records that a datagram that needs a large packet was lost, or was acknowledged.</summary>
    public void LargeDatagram(ulong now, bool arrived)
    {
        _lostLarge = arrived ? 0 : _lostLarge + 1;
        if (_lostLarge == 1)
        {
            _lostSince = now;
        }
    }

    private static ulong Earlier(ulong a, ulong b) => a == 0 || b == 0 ? Math.Max(a, b) : Math.Min(a, b);
}
