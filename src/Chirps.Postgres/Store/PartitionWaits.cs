using Chirps.Iggy.Backend;

namespace Chirps.Postgres;

/// <summary>The readers of this process that wait at the end of a partition, and how each partition ended when it was last read. A wait costs the database nothing. Thread-safe.</summary>
internal sealed class PartitionWaits
{
    /// <summary>A partition without readers is forgotten after this time.</summary>
    private const int UnusedMilliseconds = 60_000;

    /// <summary>A partition is silent after this many polls without a change. It is then still polled at this interval.</summary>
    private const int SilentPolls = 60;

    /// <summary>A poll includes at least this many silent partitions.</summary>
    private const int SilentMin = 32;

    private readonly Lock _gate = new();
    private readonly Dictionary<PartitionName, Entry> _entries = [];
    private long _polls;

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
                entry.SilentFrom = entry.End is null ? 0 : _polls + SilentPolls;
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

    /// <summary>Returns the partitions for the next poll: of those that readers wait for, the recently changed ones, and the silent ones in turn. Forgets unused ones.</summary>
    public List<(PartitionName Partition, PartitionEnd End)> ListDue()
    {
        var usedSince = Environment.TickCount64 - UnusedMilliseconds;
        lock (_gate)
        {
            _polls++;
            foreach (var (partition, _) in _entries.Where(one => one.Value.Waiters == 0 && one.Value.UsedAt < usedSince))
            {
                _entries.Remove(partition);
            }

            // Renewals in the group log are not announced.
            var bySilence = _entries.Where(static one => one.Value is { Waiters: > 0, End: not null })
                .ToLookup(one => one.Value.SilentFrom < _polls && one.Key.Channel != DurableChannels.GroupLog);
            var turns = Math.Max(SilentMin, 1 + (bySilence[true].Count() / SilentPolls));
            var due = bySilence[true].OrderBy(static one => one.Value.PolledAt).Take(turns).Concat(bySilence[false]).ToList();
            due.ForEach(one => one.Value.PolledAt = _polls);
            return due.ConvertAll(static one => (one.Key, one.Value.End!.Value));
        }
    }

    private sealed class Entry
    {
        public ChangeSignal Signal { get; } = new();

        public PartitionEnd? End { get; set; }

        /// <summary>Whether a change was announced since the last read began.</summary>
        public bool HasChanged { get; set; }

        public int Waiters { get; set; }

        public long UsedAt { get; set; }

        /// <summary>The number of the poll after which it is silent.</summary>
        public long SilentFrom { get; set; }

        /// <summary>The number of its last poll.</summary>
        public long PolledAt { get; set; }
    }
}
