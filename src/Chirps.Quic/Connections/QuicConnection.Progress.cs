using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <content>Detects that sent data does not arrive. Under the gate.</content>
internal sealed unsafe partial class QuicConnection
{
    private readonly AckWatch _watch = new();
    private ulong _unacknowledgedSince; // _watch.Since, for other threads

    // Whether a timer has expired since the last check. Progress is checked only then, or while there is a problem.
    private bool _timerRanOut;

    public TimeSpan Unacknowledged
    {
        get
        {
            var since = Volatile.Read(ref _unacknowledgedSince);
            return since == 0 || !IsOpen ? TimeSpan.Zero : Duration(Clock.Now - Math.Min(since, Clock.Now));
        }
    }

    /// <summary>Notes when the stream began to wait for an acknowledgement.</summary>
    private void AwaitAcknowledgement(QuicStream stream)
    {
        if (stream.AwaitsSince == 0)
        {
            stream.AwaitsSince = _lastTime;
        }
    }

    /// <summary>Checks whether sent data arrives. Runs only after a timer has expired, so it costs nothing while acknowledgements arrive.</summary>
    private void WatchProgress(ulong now, in NgConnectionInfo info)
    {
        _timerRanOut = false;
        _watch.Check(now, info.BytesInFlight, info.LatestRtt, OldestUnacknowledged());
        Volatile.Write(ref _unacknowledgedSince, _watch.Since);
    }

    /// <summary>Returns the earliest time since when a stream has been waiting for an acknowledgement; 0 if none is.</summary>
    private ulong OldestUnacknowledged()
    {
        ulong oldest = 0;
        foreach (var stream in _streams)
        {
            if (stream.AwaitsSince != 0 && (oldest == 0 || stream.AwaitsSince < oldest))
            {
                oldest = stream.AwaitsSince;
            }
        }

        return oldest;
    }

    private void DatagramEnded(ulong id, bool arrived)
    {
        if ((id & LargeDatagram) != 0)
        {
            _watch.LargeDatagram(_lastTime, arrived);
            Volatile.Write(ref _unacknowledgedSince, _watch.Since);
        }
    }
}
