using System.Collections.Concurrent;

namespace Chirps.Grains.EventStream;

/// <summary>Counts the failing subscriptions of each grain class. They are to a class what keys are to a consumer. Thread-safe.</summary>
internal sealed class ClassOutages
{
    private readonly ConcurrentDictionary<GrainType, int> _failing = new();

    /// <returns>The new number.</returns>
    public int Add(GrainType type, int count) => _failing.AddOrUpdate(type, count, (_, known) => known + count);
}
