namespace Chirps.Channels.Subscribing;

/// <summary>
/// The owner of an inbox decides how long it keeps messages. Until the owner has set that time, the one of the node that created the inbox applies. It is marked by an extra microsecond
/// after whole milliseconds, so that the owner can distinguish it from a time set by itself or by an operator.
/// </summary>
internal static class InboxExpiry
{
    private static readonly TimeSpan _mark = TimeSpan.FromMicroseconds(1);

    /// <summary>Returns the marked time for an inbox that another node creates.</summary>
    /// <param name="retention">The retention configured on that node; zero for forever.</param>
    public static TimeSpan UntilOwnerComes(TimeSpan retention)
        => retention == TimeSpan.Zero ? TimeSpan.Zero : TimeSpan.FromMilliseconds((long)Math.Ceiling(retention.TotalMilliseconds)) + _mark;

    /// <summary>Whether the time was set by another node than the owner.</summary>
    public static bool IsOthers(TimeSpan retention) => retention.Ticks % TimeSpan.TicksPerMillisecond == _mark.Ticks;
}
