namespace Chirps.Quic;

/// <summary>Numbers the connections of all providers.</summary>
internal static class ConnectionNumber
{
    private static long _last;

    /// <summary>Returns a number that no other connection of the process has.</summary>
    public static long Next() => Interlocked.Increment(ref _last);
}
