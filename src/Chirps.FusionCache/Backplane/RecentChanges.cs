using ZiggyCreatures.Caching.Fusion.Backplane;

namespace Chirps.FusionCache.Backplane;

/// <summary>Remembers when keys were changed, because a factory that began earlier can store the old value after the eviction. Thread-safe.</summary>
/// <remarks>Keys share slots, so that the memory is fixed. A shared slot costs only a needless load.</remarks>
/// <param name="firstLevel">Tells whether there is a second level. Loads are then published like sets, so only removals count.</param>
internal sealed class RecentChanges(FirstLevel firstLevel)
{
    private const int Slots = 16 * 1024;

    private readonly long[] _changedAt = new long[Slots];
    private readonly uint[] _lastHash = new uint[Slots];

    public void Add(BackplaneMessage change)
    {
        if (firstLevel.HasSecond && change.Action == BackplaneMessageAction.EntrySet)
        {
            return;
        }

        var hash = HashOf(change);
        Volatile.Write(ref _lastHash[hash % Slots], hash);

        // A sender's clock that is ahead must not expire every load until then.
        var changedAt = Math.Min(change.Timestamp, DateTimeOffset.UtcNow.UtcTicks);
        ref var slot = ref _changedAt[hash % Slots];
        for (var known = Volatile.Read(ref slot); known < changedAt;)
        {
            known = Interlocked.CompareExchange(ref slot, changedAt, known);
        }
    }

    /// <summary>Returns whether the key of a notification may have changed since a time.</summary>
    public bool MayHaveChanged(BackplaneMessage message, long since) => Volatile.Read(ref _changedAt[HashOf(message) % Slots]) > since;

    /// <summary>Returns whether the key of a notification has changed since its time, and not only another one of its slot.</summary>
    public bool IsOutdated(BackplaneMessage message) => MayHaveChanged(message, message.Timestamp) && Volatile.Read(ref _lastHash[HashOf(message) % Slots]) == HashOf(message);

    private static uint HashOf(BackplaneMessage message) => (uint)string.GetHashCode(message.CacheKey);
}
