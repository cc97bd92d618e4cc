using System.Collections.Concurrent;

namespace Chirps.Grains.Cluster;

/// <summary>
/// The streams with explicit subscriptions. Every silo has a complete copy, so that an incoming message needs no query, and nothing is lost with a silo. Any thread.
/// </summary>
internal sealed class SubscriptionTable(TimeProvider time)
{
    /// <summary>How long a cleared entry is kept, so that a silo that has missed the change cannot bring the former entry back. Orleans ends a silo that is cut off for that long.</summary>
    private static readonly TimeSpan _clearedRetention = TimeSpan.FromHours(1);

    private readonly Lock _writing = new();
    private readonly PriorityQueue<string, DateTimeOffset> _cleared = new();
    private readonly HashSet<string> _queued = new(StringComparer.Ordinal); // the keys in _cleared
    private readonly ConcurrentDictionary<string, SubscriptionEntry> _entries = new(StringComparer.Ordinal);

    /// <summary>Raised when a stream of the mesh has more or fewer subscriptions than before, before the subscriber's call returns.</summary>
    public event Action<StreamId, SubscriptionChange>? Changed;

    /// <summary>Raised with the former and the new entry of each change, in order.</summary>
    public event Action<SubscriptionEntry?, SubscriptionEntry>? Replaced;

    public SubscriptionEntry[] All => [.. _entries.Values];

    /// <summary>The streams of the mesh that have subscriptions.</summary>
    public IEnumerable<StreamId> Subscribed => _entries.Values.Where(static entry => entry is { Consumers: > 0, IsOfMesh: true }).Select(static entry => entry.Stream);

    public bool IsSubscribed(StreamId stream) => Find(SubscriptionEntry.KeyOf(stream)) is { Consumers: > 0 };

    public SubscriptionEntry? Find(string key) => _entries.GetValueOrDefault(key);

    /// <summary>Returns the version for the change of an entry. A new entry begins with the time, to win over a cleared one that another silo has not removed yet.</summary>
    public long VersionAfter(SubscriptionEntry? former) => former is null ? time.GetUtcNow().UtcTicks : former.Version + 1;

    /// <summary>Stores an entry, unless the same or a newer one is known.</summary>
    public void Put(SubscriptionEntry entry)
    {
        lock (_writing)
        {
            var before = _entries.GetValueOrDefault(entry.Key);
            if (before is not null && before.Version >= entry.Version)
            {
                return;
            }

            Store(entry);
            Replaced?.Invoke(before, entry);
            var added = entry.Consumers - (before?.Consumers ?? 0);
            if (entry.IsOfMesh && added != 0)
            {
                // Under the lock, so that changes are reported in order.
                Changed?.Invoke(entry.Stream, (added, entry.Consumers) switch
                {
                    ( > 0, _) => SubscriptionChange.More,
                    (_, > 0) => SubscriptionChange.Less,
                    _ => SubscriptionChange.None,
                });
            }
        }
    }

    /// <summary>Sets <see cref="SubscriptionEntry.IsLogged"/>, unless the entry was replaced.</summary>
    public void MarkLogged(SubscriptionEntry entry)
        => _ = Find(entry.Key) is { } known && known.Version == entry.Version && _entries.TryUpdate(entry.Key, known with { IsLogged = true }, known);

    private void Store(SubscriptionEntry entry)
    {
        var now = time.GetUtcNow();
        if (entry.State is null)
        {
            entry = entry with { ClearedAt = entry.ClearedAt ?? now };
            QueueRemoval(entry.Key, entry.ClearedAt.Value);
        }

        _entries[entry.Key] = entry;
        while (_cleared.TryPeek(out var key, out var queuedAt) && now - queuedAt > _clearedRetention)
        {
            _queued.Remove(_cleared.Dequeue());
            if (_entries[key] is not { State: null, ClearedAt: { } clearedAt })
            {
                continue;
            }

            if (clearedAt > queuedAt)
            {
                QueueRemoval(key, clearedAt);
            }
            else
            {
                _entries.TryRemove(key, out _);
            }
        }
    }

    /// <summary>Queues each key once: a stream without subscribers is cleared and written again whenever its producer moves to another silo.</summary>
    private void QueueRemoval(string key, DateTimeOffset clearedAt)
    {
        if (_queued.Add(key))
        {
            _cleared.Enqueue(key, clearedAt);
        }
    }
}
