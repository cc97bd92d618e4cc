using System.Diagnostics.Metrics;

namespace Chirps.Grains;

/// <summary>Counts without passing on the exceptions of meter listeners. They are the user's code, and run on the thread that counts.</summary>
internal static class GuardedCounters
{
    public static void AddGuarded(this Counter<long> counter, long count, params ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        try
        {
            counter.Add(count, tags);
        }
        catch (Exception)
        {
            // Only the listener's own measurement is lost.
        }
    }
}
