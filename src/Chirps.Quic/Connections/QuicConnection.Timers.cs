using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <content>Timers: ngtcp2's while the connection is in use, then the end of the closing period.</content>
internal sealed unsafe partial class QuicConnection
{
    /// <summary>Handles the timer if it has expired. On the endpoint's thread.</summary>
    internal void HandleTimer(ulong now)
    {
        lock (_gate)
        {
            if (_phase == ConnectionPhase.Dead || Expiry > now)
            {
                return;
            }

            if (_phase == ConnectionPhase.Closing)
            {
                Destroy();
                return;
            }

            now = Advance(now);
            var error = Ngtcp2.HandleExpiry(_native, now);
            if (error != 0)
            {
                Fail(error, now);
                return;
            }

            _timerRanOut = true;
            Volatile.Write(ref _work, 1);
        }

        Pump();
    }
}
