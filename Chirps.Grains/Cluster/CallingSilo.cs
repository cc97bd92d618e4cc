namespace Chirps.Grains.Cluster;

/// <summary>Names the silo that sends subscriptions to another one, because Orleans still delivers the calls of a silo that it has declared dead.</summary>
/// <remarks>
/// Such a silo runs for a moment after a pause, with outdated subscriptions, and its changes would replace the newer ones.
/// The name is in the request context, which silos of 0.3.0 ignore and do not set.
/// </remarks>
internal static class CallingSilo
{
    private const string Key = "chirps.silo";

    /// <summary>Makes a call in the name of a silo.</summary>
    public static async Task<bool> CallAsync(SiloAddress self, Func<Task> call)
    {
        RequestContext.Set(Key, self);
        await call();
        return true;
    }

    /// <summary>Returns the silo that makes the current call, if it has named itself, and removes it from the context of further calls.</summary>
    public static SiloAddress? Take()
    {
        var silo = RequestContext.Get(Key) as SiloAddress;
        _ = RequestContext.Remove(Key);
        return silo;
    }
}
