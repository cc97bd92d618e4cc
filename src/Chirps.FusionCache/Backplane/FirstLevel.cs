using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Logging;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;

namespace Chirps.FusionCache.Backplane;

/// <summary>Invalidates what a cache keeps in this process. <see cref="IFusionCache.Clear"/> would also invalidate the second level, which has missed nothing.</summary>
internal sealed partial class FirstLevel(IFusionCache cache, MemoryCache memory, FusionCacheOptions options, ILogger logger)
{
    private static readonly FusionCacheEntryOptions _onlyHere = new FusionCacheEntryOptions().SetSkipDistributedCache(true, skipBackplaneNotifications: true);
    private static readonly FusionCacheEntryOptions _unannounced = new() { SkipBackplaneNotifications = true };

    public bool HasSecond => cache.HasDistributedCache;

    /// <summary>Removes a key from the second level, without a notification, unless this level has a valid entry for it.</summary>
    public async Task ExpireSecondAsync(string prefixedKey)
    {
        var key = prefixedKey[(options.CacheKeyPrefix?.Length ?? 0)..];
        if (!(await cache.TryGetAsync<object>(key, _onlyHere).ConfigureAwait(false)).HasValue)
        {
            await cache.ExpireAsync(key, _unannounced).ConfigureAwait(false);
        }
    }

    /// <param name="reason">For the log.</param>
    /// <param name="notify">Passes a notification to the cache.</param>
    /// <param name="cancellationToken">Ends the reads of the second level.</param>
    public async Task ClearAsync(string reason, Func<BackplaneMessage, ValueTask> notify, CancellationToken cancellationToken)
    {
        var prefix = options.CacheKeyPrefix ?? "";
        var keys = memory.Keys.OfType<string>().Where(key => key.StartsWith(prefix, StringComparison.Ordinal) && IsOfFusionCache(key));
        var byIsTag = keys.ToLookup(key => key.StartsWith(prefix + options.InternalStrings.TagCacheKeyPrefix, StringComparison.Ordinal));
        foreach (var key in byIsTag[false])
        {
            // An expired value is used only by fail-safe, while its factory fails. An application that removes tagged entries does not want that.
            if (options.RemoveByTagBehavior == RemoveByTagBehavior.Remove)
            {
                memory.Remove(key);
            }
            else
            {
                await cache.ExpireAsync(key[prefix.Length..], _onlyHere, cancellationToken).ConfigureAwait(false);
            }
        }

        if (cache.HasDistributedCache && !options.DisableTagging)
        {
            // The records of removed tags are read again. They go last, because entries with those tags are valid without them.
            byIsTag[true].ToList().ForEach(memory.Remove);
            await RepeatClearAsync(options.InternalStrings.ClearRemoveTag, notify, cancellationToken).ConfigureAwait(false);
            await RepeatClearAsync(options.InternalStrings.ClearExpireTag, notify, cancellationToken).ConfigureAwait(false);
        }

        LogCleared(cache.CacheName, reason);
    }

    /// <summary>The application may keep other data in the same memory cache.</summary>
    private bool IsOfFusionCache(string key) => memory.Get(key)?.GetType().Assembly == typeof(IFusionCache).Assembly;

    /// <summary>FusionCache reads the time of the last <c>Clear</c> from the second level only once, and then relies on notifications.</summary>
    private async Task RepeatClearAsync(string tag, Func<BackplaneMessage, ValueTask> notify, CancellationToken cancellationToken)
    {
        var key = options.InternalStrings.TagCacheKeyPrefix + tag;
        var clearedAt = await cache.GetOrDefaultAsync(key, 0L, options.TagsDefaultEntryOptions, cancellationToken).ConfigureAwait(false);
        if (clearedAt > 0)
        {
            await notify(BackplaneMessage.CreateForEntrySet("chirps", options.CacheKeyPrefix + key, clearedAt)).ConfigureAwait(false);
        }
    }

    [LoggerMessage(7010, LogLevel.Information, "Expired the entries in the memory of the cache {Cache}, which may have missed changes: {Reason}")]
    private partial void LogCleared(string cache, string reason);
}
