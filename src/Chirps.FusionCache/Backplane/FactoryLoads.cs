using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;

namespace Chirps.FusionCache.Backplane;

/// <summary>Recognizes the notifications about values that a factory has loaded. Without a second level, they would make the instances evict each other's entries in turn.</summary>
/// <remarks>
/// FusionCache publishes the same notification for <c>Set</c>, and its option to skip them also skips <c>Remove</c>. But it raises an event after a factory, in the asynchronous flow that
/// then publishes. After a factory that ends in the background, it publishes first, and raises the event on the same thread. A load that is not recognized is published, which is safe.
/// </remarks>
internal sealed class FactoryLoads
{
    /// <summary>How long a notification is held if no event follows it.</summary>
    private static readonly TimeSpan _holdTime = TimeSpan.FromSeconds(1);

    /// <summary>The notification that this thread has just held back.</summary>
    [ThreadStatic]
    private static Held? _held;

    private readonly AsyncLocal<Load?> _last = new();
    private readonly AsyncLocal<(long At, bool IsTimeout)> _movedToBackground = new();

    public FactoryLoads(IFusionCache cache)
    {
        if (!cache.HasDistributedCache)
        {
            cache.Events.FactorySuccess += (_, entry) => _last.Value = new Load(entry.Key, DateTimeOffset.UtcNow.UtcTicks);
            cache.Events.EagerRefresh += (_, _) => _movedToBackground.Value = (DateTimeOffset.UtcNow.UtcTicks, false);
            cache.Events.FactorySyntheticTimeout += (_, _) => _movedToBackground.Value = (DateTimeOffset.UtcNow.UtcTicks, true);
            cache.Events.BackgroundFactorySuccess += static (_, entry) => _held?.Decide(entry.Key, isChange: false);
            cache.Events.Set += static (_, entry) => _held?.Decide(entry.Key, isChange: true);
        }
    }

    public bool IsAboutLoad(BackplaneMessage message) => message.Action == BackplaneMessageAction.EntrySet && _last.Value?.TryMatch(message) == true;

    /// <summary>Holds back a notification that has the options of a factory in the background, until the next event tells whether it is about a load.</summary>
    /// <param name="message">The notification.</param>
    /// <param name="options">The options of its entry.</param>
    /// <param name="publish">Called if it is about a change.</param>
    /// <param name="loaded">Called otherwise, with the time at which the factory began.</param>
    public bool TryHold(BackplaneMessage message, FusionCacheEntryOptions options, Action publish, Action<long> loaded)
    {
        var mayBeLoad = message.Action == BackplaneMessageAction.EntrySet
            && options is { AllowBackgroundBackplaneOperations: false, ReThrowBackplaneExceptions: false, ReThrowSerializationExceptions: false };
        if (mayBeLoad)
        {
            var held = _held = new Held(message.CacheKey!, publish, () => loaded(StartOfFactory(options) ?? message.Timestamp));
            _ = Task.Delay(_holdTime).ContinueWith(_ => held.Decide(message.CacheKey!, isChange: true), TaskScheduler.Default);
        }

        return mayBeLoad;
    }

    /// <summary>The notification of a factory in the background has the time of its end. A timeout counts twice, because timers can be late.</summary>
    private long? StartOfFactory(FusionCacheEntryOptions options) => _movedToBackground.Value switch
    {
        (0, _) => null,
        (var at, IsTimeout: true) => at - (2 * Math.Max(options.FactorySoftTimeout.Ticks, options.FactoryHardTimeout.Ticks)),
        var (at, _) => at,
    };

    private sealed class Held(string key, Action publish, Action loaded)
    {
        private bool _isDecided;

        public void Decide(string eventKey, bool isChange)
        {
            if (eventKey == key && !Interlocked.Exchange(ref _isDecided, true))
            {
                (isChange ? publish : loaded)();
            }
        }
    }

    private sealed class Load(string key, long endedAt)
    {
        private bool _isMatched;

        /// <summary>The flow of a synchronous caller continues after the load, and may set the same key. That notification is later.</summary>
        public bool TryMatch(BackplaneMessage message) => message.CacheKey == key && message.Timestamp < endedAt && !Interlocked.Exchange(ref _isMatched, true);
    }
}
