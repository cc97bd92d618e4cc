using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting;

/// <summary>Divides the time that the host allows for its stop.</summary>
internal static class ShutdownTime
{
    /// <summary>In the rest, canceled handlers end, progress is stored, and the node leaves the mesh.</summary>
    private const double HandlerShare = 0.8;

    private const double ShortStepShare = 0.05;

    private static readonly TimeSpan _shortStepMax = TimeSpan.FromSeconds(5);

    /// <summary>Returns how long running handlers can continue before they are canceled.</summary>
    /// <param name="host">The options of the host.</param>
    /// <param name="elapsed">The time since the stop began.</param>
    public static TimeSpan ForHandlers(HostOptions host, TimeSpan elapsed = default)
        => IsLimited(host) ? TimeSpan.FromTicks(Math.Max(0, ((host.ShutdownTimeout * HandlerShare) - elapsed).Ticks)) : Timeout.InfiniteTimeSpan;

    /// <summary>Returns how long to wait for a step that usually takes milliseconds, such as the end of canceled handlers.</summary>
    public static TimeSpan ForShortStep(HostOptions host)
        => IsLimited(host) && host.ShutdownTimeout * ShortStepShare < _shortStepMax ? host.ShutdownTimeout * ShortStepShare : _shortStepMax;

    private static bool IsLimited(HostOptions host) => host.ShutdownTimeout >= TimeSpan.Zero && host.ShutdownTimeout.TotalMilliseconds < int.MaxValue;
}
