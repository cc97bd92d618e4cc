using System.ComponentModel;

namespace Chirps.Iggy.Protocol;

/// <summary>Converts between .NET times and the microseconds of Iggy.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class IggyTime
{
    /// <summary>Returns the microseconds since the Unix epoch, rounded down; 0 for earlier times.</summary>
    public static ulong ToMicroseconds(DateTimeOffset instant)
        => (ulong)Math.Max(0, (instant.UtcTicks - DateTimeOffset.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond);

    /// <summary>Returns the time for microseconds since the Unix epoch, capped at <see cref="DateTimeOffset.MaxValue"/>.</summary>
    public static DateTimeOffset ToInstant(ulong microseconds)
    {
        var most = (ulong)((DateTimeOffset.MaxValue.Ticks - DateTimeOffset.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond);
        return DateTimeOffset.UnixEpoch.AddTicks((long)Math.Min(microseconds, most) * TimeSpan.TicksPerMicrosecond);
    }
}
