using System.Collections.Concurrent;
using Orleans.Serialization;
using Orleans.Storage;

namespace Chirps.Tests.Cluster;

/// <summary>A grain storage whose data outlives the cluster.</summary>
internal sealed class PersistentStorage(
    ConcurrentDictionary<string, (byte[] State, string Tag)> records,
    Serializer serializer,
    Func<GrainId, Task>? reading = null,
    Func<GrainId, Task>? writing = null) : IGrainStorage
{
    /// <summary>Whether a read sets only the state, and a write checks no tag. That is enough for Orleans.</summary>
    public bool IsMinimal { get; init; }

    public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        if (reading is not null)
        {
            await reading(grainId);
        }

        var isFound = records.TryGetValue($"{stateName}/{grainId}", out var record);
        (grainState.State, grainState.ETag, grainState.RecordExists) = isFound ? (serializer.Deserialize<T>(record.State), record.Tag, true) : (Activator.CreateInstance<T>(), null, false);
        if (IsMinimal)
        {
            (grainState.ETag, grainState.RecordExists) = (null, false);
        }
    }

    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        if (writing is not null)
        {
            await writing(grainId);
        }

        Check($"{stateName}/{grainId}", grainState.ETag);
        (grainState.ETag, grainState.RecordExists) = (Guid.NewGuid().ToString(), true);
        records[$"{stateName}/{grainId}"] = (serializer.SerializeToArray(grainState.State), grainState.ETag);
    }

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        Check($"{stateName}/{grainId}", grainState.ETag);
        _ = records.TryRemove($"{stateName}/{grainId}", out _);
        (grainState.ETag, grainState.RecordExists) = (null, false);
        return Task.CompletedTask;
    }

    private void Check(string key, string? tag)
    {
        if (!IsMinimal && records.TryGetValue(key, out var record) && record.Tag != tag)
        {
            throw new InconsistentStateException("The state was changed by another writer.", record.Tag, tag);
        }
    }
}
