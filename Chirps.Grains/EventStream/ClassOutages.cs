using System.Collections.Concurrent;
using System.Collections.Immutable;
using Chirps.Channels.Groups;

namespace Chirps.Grains.EventStream;

/// <summary>Tells an <see cref="Outage"/> from bad events: many subscriptions of one grain class fail, and none succeeds. Does no I/O. Thread-safe.</summary>
/// <param name="extension">How much of an outage does not count toward the retry duration.</param>
internal sealed class ClassOutages(TimeSpan extension)
{
    private readonly ConcurrentDictionary<GrainType, ImmutableHashSet<Guid>> _failing = new();

    public void Succeed(GrainType type)
    {
        // Only a removal takes a lock.
        if (_failing.TryGetValue(type, out var failing))
        {
            _failing.TryRemove(KeyValuePair.Create(type, failing));
        }
    }

    /// <summary>Records the failure of a subscription that has failed for a time.</summary>
    /// <returns>How much of that time does not count; <see langword="null"/> unless there is an outage.</returns>
    public TimeSpan? Fail(GrainType type, Guid subscription, TimeSpan time)
    {
        var failing = _failing.AddOrUpdate(type, [subscription], (_, known) => known.Count < Outage.KeysMin ? known.Add(subscription) : known);
        return failing.Count < Outage.KeysMin ? null : TimeSpan.FromTicks(Math.Min(time.Ticks, extension.Ticks));
    }
}
