namespace Chirps.Base;

/// <summary>Limits the bytes that one queue may hold to a share of the memory that this process may use.</summary>
/// <remarks>In a container of 150 MB, limits made for a whole machine would exhaust the memory before the first queue is full.</remarks>
internal static class MemoryShare
{
    /// <summary>One eighth: a payload just above a power of two takes nearly twice its length, and other queues need room too.</summary>
    private const int Parts = 8;

    // The memory limit of the process does not change while it runs.
    private static readonly long _available = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Returns the configured limit, or the share if that is less.</summary>
    public static long AtMost(long configured) => AtMost(configured, _available);

    public static long AtMost(long configured, long available) => available > 0 ? Math.Min(configured, Math.Max(1, available / Parts)) : configured;
}
