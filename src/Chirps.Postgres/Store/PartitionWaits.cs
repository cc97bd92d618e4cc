namespace Chirps.Postgres;

/// <summary>The readers of this process that wait at the end of a partition, and how each partition ended when it was last read. A wait costs the database nothing. Thread-safe.</summary>
internal sealed class PartitionWaits
{
    /// <summary>A partition without readers is forgotten after this time.</summary>
    private const int UnusedMilliseconds = 60_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<PartitionName, Entry> _entries = [];

    /// <summary>Call it before a read, which will see all changes that were announced so far.</summary>
    public void BeginRead(PartitionName partition)
    {
        lock (_gate)
        {
            if (!_entries.TryGetValue(partition, out var entry))
            {
                _entries[partition] = entry = new Entry();
            }

            (entry.HasChanged, entry.UsedAt) = (false, Environment.TickCount64);
        }
    }

    /// <summary>Records what a read has found, and wakes those who wait at another end.</summary>
    public void EndRead(PartitionName partition, PartitionEnd end)
    {
        lock (_gate)
        {
            if (_entries.TryGetValue(partition, out var entry) && entry.End != end)
            {
                entry.End = end;
                entry.Signal.Raise();
            }
        }
    }

    /// <summary>Wakes the readers of a partition that has changed.</summary>
    public void Wake(PartitionName partition)
    {
        lock (_gate)
        {
            if (_entries.TryGetValue(partition, out var entry))
            {
                entry.HasChanged = true;
                entry.Signal.Raise();
            }
        }
    }

    public void WakeAll()
    {
        lock (_gate)
        {
            _entries.Keys.ToList().ForEach(Wake);
        }
    }

    /// <summary>Waits until a partition may no longer end at an offset, or the time is up.</summary>
    public async Task WaitAsync(PartitionName partition, ulong next, TimeSpan time)
    {
        Entry? entry;
        Task changed;
        lock (_gate)
        {
            if (!_entries.TryGetValue(partition, out entry) || entry.HasChanged || entry.End?.Next != (long)next)
            {
                return;
            }

            changed = entry.Signal.Next;
            entry.Waiters++;
        }

        await changed.WaitAsync(time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            entry.Waiters--;
            entry.UsedAt = Environment.TickCount64;
        }
    }

    /// <summary>Returns the partitions that readers wait for. Forgets unused ones.</summary>
    public List<(PartitionName Partition, PartitionEnd End)> ListAwaited()
    {
        var (awaited, usedSince) = (new List<(PartitionName, PartitionEnd)>(), Environment.TickCount64 - UnusedMilliseconds);
        lock (_gate)
        {
            foreach (var (partition, entry) in _entries)
            {
                if (entry is { Waiters: > 0, End: { } end })
                {
                    awaited.Add((partition, end));
                }
                else if (entry.UsedAt < usedSince)
                {
                    _entries.Remove(partition);
                }
            }
        }

        return awaited;
    }

    private sealed class Entry
    {
        public ChangeSignal Signal { get; } = new();

        public PartitionEnd? End { get; set; }

        /// <summary>Whether a change was announced since the last read began.</summary>
        public bool HasChanged { get; set; }

        public int Waiters { get; set; }

        public long UsedAt { get; set; }
    }
}
