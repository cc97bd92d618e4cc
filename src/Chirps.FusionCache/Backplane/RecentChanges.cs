using ZiggyCreatures.Caching.Fusion.Backplane;

namespace Chirps.FusionCache.Backplane;

/// <summary>Remembers when keys were changed, because a factory that began earlier can store the old value after the eviction. Thread-safe.</summary>
/// <remarks>Keys share slots, so that the memory is fixed. A shared slot costs only a needless load.</remarks>
internal sealed class RecentChanges
{
    private readonly long[] _changedAt = new long[16 * 1024];

    public void Add(BackplaneMessage change)
    {
        // A sender's clock that is ahead must not expire every load until then.
        var changedAt = Math.Min(change.Timestamp, DateTimeOffset.UtcNow.UtcTicks);
        ref var slot = ref SlotOf(change);
        for (var known = Volatile.Read(ref slot); known < changedAt;)
        {
            known = Interlocked.CompareExchange(ref slot, changedAt, known);
        }
    }

    /// <summary>Returns whether a key may have changed since the start of its factory, which is the time in the notification about a load.</summary>
    public bool Overlaps(BackplaneMessage load) => Volatile.Read(ref SlotOf(load)) > load.Timestamp;

    private ref long SlotOf(BackplaneMessage message) => ref _changedAt[(uint)string.GetHashCode(message.CacheKey) % _changedAt.Length];
}
