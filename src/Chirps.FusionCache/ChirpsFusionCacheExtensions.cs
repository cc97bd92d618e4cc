using Chirps.FusionCache.Backplane;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using ZiggyCreatures.Caching.Fusion;

namespace Chirps.FusionCache;

/// <summary>Makes the mesh the backplane of a FusionCache.</summary>
public static class ChirpsFusionCacheExtensions
{
    /// <summary>
    /// Tells the caches of the same name on all instances about each change, and expires this one's entries when it may have missed a change.
    /// Works with and without a distributed cache. The host needs a mesh node, from <c>AddChirps</c>.
    /// </summary>
    /// <remarks>
    /// The default cache is also registered as <c>HybridCache</c>. Without a distributed cache, a value that a factory has loaded is not a change, so leave
    /// <see cref="FusionCacheEntryOptions.SkipBackplaneNotifications"/> off. The cache's event handlers then run synchronously.
    /// </remarks>
    /// <param name="builder">The result of <c>AddFusionCache</c>.</param>
    public static IFusionCacheBuilder WithChirpsBackplane(this IFusionCacheBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (builder.CacheName == FusionCacheOptions.DefaultCacheName)
        {
            builder.AsHybridCache();
        }

        // These callbacks run in this order when the cache is built, so they also see what is configured after this call.
        FusionCacheOptions? options = null;
        MemoryCache? memory = null;
        builder.WithOptions(chosen =>
        {
            options = chosen;
            Preset(chosen, builder);
            var configured = ConfiguredMemory(builder);
            builder.WithMemoryCache(services =>
            {
                memory = Clearable(configured(services));
                return memory;
            });
        });
        return builder.WithPostSetup((services, cache) =>
        {
            var mesh = services.GetService<IMesh>()
                ?? throw new InvalidOperationException("WithChirpsBackplane() needs a mesh node. Also call builder.Services.AddChirps(builder.Configuration).");
            var logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("Chirps.FusionCache");
            cache.SetupBackplane(new MeshBackplane(mesh, new FirstLevel(cache, memory!, options!, logger), new FactoryLoads(cache)));
        });
    }

    private static void Preset(FusionCacheOptions options, IFusionCacheBuilder builder)
    {
        options.WaitForInitialBackplaneSubscribe = true;
        if (builder is { DistributedCache: null, DistributedCacheFactory: null } and not { UseRegisteredDistributedCache: true, ThrowIfMissingDistributedCache: true })
        {
            options.EnableSyncEventHandlersExecution = true; // see FactoryLoads
            options.EnableBestPracticesAdvisor = false; // it would advise to turn off all notifications
        }
    }

    private static Func<IServiceProvider, IMemoryCache?> ConfiguredMemory(IFusionCacheBuilder builder) => builder switch
    {
        { UseRegisteredMemoryCache: true, MemoryCacheServiceKey: var key, ThrowIfMissingMemoryCache: true } => services => services.GetRequiredKeyedService<IMemoryCache>(key),
        { UseRegisteredMemoryCache: true, MemoryCacheServiceKey: var key } => services => services.GetKeyedService<IMemoryCache>(key),
        { MemoryCacheFactory: { } factory } => services => factory(services),
        { MemoryCache: var memory } => _ => memory,
    };

    private static MemoryCache Clearable(IMemoryCache? configured) => configured switch
    {
        null => new MemoryCache(new MemoryCacheOptions()),
        MemoryCache memory => memory,
        _ => throw new InvalidOperationException($"WithChirpsBackplane() needs a MemoryCache, because it cannot list and remove the entries of {configured.GetType().Name}."),
    };
}
