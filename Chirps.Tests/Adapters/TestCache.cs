using Chirps.FusionCache;
using Chirps.Tests.Quic;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using ZiggyCreatures.Caching.Fusion;
using Fusion = ZiggyCreatures.Caching.Fusion.FusionCache;

namespace Chirps.Tests.Adapters;

/// <summary>A new cache on a node of a running mesh. Its entries do not expire during a test.</summary>
internal sealed class TestCache : IDisposable
{
    private readonly ServiceProvider _services;
    private readonly CacheLog _log;
    private int _published;

    public TestCache(WebMesh mesh, int node, Action<IFusionCacheBuilder>? configure = null)
    {
        var loggers = mesh.Get<ILoggerFactory>(node);
        _log = new CacheLog(loggers.CreateLogger<Fusion>());
        var services = new ServiceCollection().AddSingleton(mesh.Nodes[node]).AddSingleton(loggers).AddSingleton<ILogger<Fusion>>(_log).AddLogging();
        var builder = services.AddFusionCache().WithChirpsBackplane().WithCacheKeyPrefix("shop:").WithDefaultEntryOptions(static options => options.Duration = TimeSpan.FromHours(1));
        configure?.Invoke(builder);
        _services = services.BuildServiceProvider();
        Cache = _services.GetRequiredService<IFusionCache>();
        Cache.Events.Backplane.MessagePublished += (_, _) => Interlocked.Increment(ref _published);
    }

    public IFusionCache Cache { get; }

    public HybridCache Hybrid => _services.GetRequiredService<HybridCache>();

    /// <summary>Returns a configuration that gives caches the same second level.</summary>
    public static Action<IFusionCacheBuilder> SharedSecondLevel()
    {
        var shared = new MemoryDistributedCache(Options.Create(new MemoryDistributedCacheOptions()));
        return builder => builder.WithSystemTextJsonSerializer().WithDistributedCache(shared).WithOptions(static options => options.EnableBestPracticesAdvisor = false);
    }

    public async Task<string> LoadAsync(string key, string value) => await Cache.GetOrSetAsync(key, _ => Task.FromResult(value), tags: ["tag"]);

    public Task HasAsync(string key, string? value) => Expect.Eventually($"{key} is {value}", async () => await Cache.GetOrDefaultAsync<string>(key) == value);

    /// <summary>FusionCache calls its backplane in the background.</summary>
    public Task PublishedAsync(int count) => Expect.Eventually(() => Volatile.Read(ref _published) >= count, "the backplane has returned");

    public void Dispose()
    {
        _log.HasEnded = true;
        _services.Dispose();
    }

    /// <summary>A test ends as soon as it sees a change. FusionCache may still handle its notification then, and logs an error about the fields that <c>Dispose</c> has cleared.</summary>
    private sealed class CacheLog(ILogger log) : ILogger<Fusion>
    {
        public volatile bool HasEnded;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => !HasEnded && log.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                log.Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
