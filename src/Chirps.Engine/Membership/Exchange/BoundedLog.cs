namespace Chirps.Engine.Membership;

/// <summary>A bounded queue of results for the caller. When it is full, a new result overwrites the oldest.</summary>
/// <typeparam name="T">The type of a result.</typeparam>
/// <param name="capacity">The maximum number of results.</param>
internal sealed class BoundedLog<T>(int capacity)
{
    private readonly Queue<T> _entries = new();

    /// <summary>The number of results in the queue.</summary>
    public int Count => _entries.Count;

    /// <summary>Adds a result.</summary>
    /// <returns><see langword="false"/> when the oldest was overwritten.</returns>
    public bool Add(T entry)
    {
        var full = _entries.Count >= capacity;
        if (full)
        {
            _entries.Dequeue();
        }

        _entries.Enqueue(entry);
        return !full;
    }

    /// <summary>Takes the oldest result, if there is one.</summary>
    public bool TryTake(out T entry) => _entries.TryDequeue(out entry!);
}
