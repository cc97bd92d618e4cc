using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;

namespace Chirps.FusionCache.Backplane;

/// <summary>Recognizes the notifications about values that a factory has loaded. Without a second level, they would make the instances evict each other's entries in turn.</summary>
/// <remarks>
/// FusionCache publishes the same notification for <c>Set</c>, and its option to skip them also skips <c>Remove</c>. But it raises an event after a factory, in the asynchronous flow that
/// then publishes. A load that is not recognized is published, which is safe.
/// </remarks>
internal sealed class FactoryLoads
{
    private readonly AsyncLocal<Load?> _last = new();
    private readonly IFusionCache _cache;

    public FactoryLoads(IFusionCache cache)
    {
        _cache = cache;
        if (!cache.HasDistributedCache)
        {
            cache.Events.FactorySuccess += (_, entry) => _last.Value = new Load(entry.Key, DateTimeOffset.UtcNow.UtcTicks);
        }
    }

    public bool IsAboutLoad(BackplaneMessage message) => message.Action == BackplaneMessageAction.EntrySet && !_cache.HasDistributedCache && _last.Value?.TryMatch(message) == true;

    private sealed class Load(string key, long endedAt)
    {
        private bool _isMatched;

        /// <summary>The flow of a synchronous caller continues after the load, and may set the same key. That notification is later.</summary>
        public bool TryMatch(BackplaneMessage message) => message.CacheKey == key && message.Timestamp < endedAt && !Interlocked.Exchange(ref _isMatched, true);
    }
}
