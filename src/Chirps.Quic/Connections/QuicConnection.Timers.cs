using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <content>Timers: ngtcp2's while the connection is in use, then the end of the closing period.</content>
internal sealed unsafe partial class QuicConnection
{
    private ulong _lastUse; // when data was last sent or received, or a stream was changed

    /// <summary>How late a keep-alive may be, in nanoseconds: a tenth of its interval, or of the time that is then left until the idle timeout.</summary>
    private ulong KeepAliveSlack => Nanoseconds(TimeSpan.FromTicks(Math.Clamp((_options.IdleTimeout - _options.KeepAlive).Ticks, 0, _options.KeepAlive.Ticks))) / 10;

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

    /// <summary>Returns when the timer must run after a turn. Under the gate.</summary>
    private ulong NextExpiry()
    {
        var expiry = _delayed is null ? Ngtcp2.GetExpiry(_native) : Math.Min(Ngtcp2.GetExpiry(_native), _lastTime);
        if (!CanWait)
        {
            return expiry;
        }

        expiry = Math.Min(expiry, ulong.MaxValue - AckDelayMax) + AckDelayMax;

        // ngtcp2 repeats a keep-alive ten times in the first second. Most packets of a large mesh are keep-alives, so late answers would multiply its load.
        return SendsOnlyKeepAlives() ? Math.Max(expiry, _lastTime + KeepAliveSlack) : expiry;
    }

    private bool SendsOnlyKeepAlives()
        => _options.KeepAlive > TimeSpan.Zero && _lastTime - Math.Max(_lastUse, _lastBulk) > Nanoseconds(_options.KeepAlive) / 2
            && _packetsReceived == _packetsAnswered && OldestUnacknowledged() == 0;
}
