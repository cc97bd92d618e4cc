namespace Chirps.Quic.Dual;

/// <summary>
/// Determines how long the preferred transport may stay silent before the other one is tried. Where busy machines
/// slow down handshakes, a second one for each dial would only add load.
/// </summary>
internal sealed class FallbackDelay
{
    private const int Handshakes = 4;
    private const int ManyConnections = 16;
    private const int LeastFactorMax = 8;

    private static readonly TimeSpan _least = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _most = TimeSpan.FromSeconds(2);

    /// <summary>Older durations are ignored.</summary>
    private static readonly TimeSpan _memory = TimeSpan.FromSeconds(30);

    private TimeSpan _usual;
    private TimeSpan _samples;

    /// <summary>Records the duration of a handshake over the preferred transport. A slower one counts at once; faster ones lower the average gradually.</summary>
    public void Record(TimeSpan now, TimeSpan took)
    {
        _usual = took > _usual || now - _samples > _memory ? took : ((_usual * 3) + took) / 4;
        _samples = now;
    }

    /// <summary>Returns how long to wait: some usual handshakes, within limits.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="connections">The connections over the preferred transport. Many of them show that it works, and raise the limits.</param>
    public TimeSpan At(TimeSpan now, int connections = 0)
    {
        var delay = now - _samples > _memory ? TimeSpan.Zero : _usual * Handshakes;
        var factor = connections / ManyConnections;
        return TimeSpan.FromTicks(Math.Clamp(delay.Ticks, _least.Ticks * Math.Clamp(factor, 1, LeastFactorMax), _most.Ticks * (1 + factor)));
    }
}
