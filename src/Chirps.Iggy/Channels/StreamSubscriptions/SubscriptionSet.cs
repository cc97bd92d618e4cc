namespace Chirps.Channels.StreamSubscriptions;

/// <summary>The records that apply, each with the generation of the log in which it was last seen. Does no I/O. Thread-safe.</summary>
internal sealed class SubscriptionSet
{
    /// <summary>How long an <see cref="EndedRecord"/> is kept, so that a late copy of the former record cannot bring that back.</summary>
    public static readonly TimeSpan EndedRetention = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();

    /// <summary>An <see cref="Entry"/>, because most streams have only one, or a dictionary of them.</summary>
    private readonly Dictionary<string, object> _streams = new(StringComparer.Ordinal);
    private readonly PriorityQueue<EndedRecord, long> _ended = new();

    /// <summary>Raised after a change, with the new record, or with the one that has ended.</summary>
    public event Action<SubscriptionRecord>? Changed;

    public int Count { get; private set; }

    public SubscriptionRecord? Find(string stream, Guid id)
    {
        lock (_gate)
        {
            return EntryOf(stream, id)?.Record;
        }
    }

    public T[] Of<T>(string stream)
    {
        lock (_gate)
        {
            return _streams.TryGetValue(stream, out var slot) ? [.. EntriesIn(slot).Select(static entry => entry.Record).OfType<T>()] : [];
        }
    }

    /// <summary>Returns all records, or those of some generations.</summary>
    public List<SubscriptionRecord> All(Func<LogGeneration, bool>? isIncluded = null)
    {
        lock (_gate)
        {
            return [.. _streams.Values.SelectMany(EntriesIn).Where(entry => isIncluded?.Invoke(entry.Source) != false).Select(static entry => entry.Record)];
        }
    }

    /// <summary>Returns the records that end a class and its explicit subscriptions.</summary>
    public SubscriptionRecord[] Retire(string name) => [.. All().Where(record => ((record as ExplicitRecord)?.Class ?? (record as ClassRecord)?.Class) == name).Select(static record => record.End())];

    public void Apply(SubscriptionRecord record, LogGeneration source)
    {
        Entry? known;
        lock (_gate)
        {
            known = EntryOf(record.Stream, record.Id);
            var order = known is null ? 1 : (record.Version, record is EndedRecord).CompareTo((known.Record.Version, known.Record is EndedRecord));
            if (order == 0 && (known!.Source.IsGone || known.Source.Number < source.Number))
            {
                known.Source = source;
            }

            if (order <= 0)
            {
                return;
            }

            Put(new Entry(record, source));
            Count += known is null ? 1 : 0;
        }

        Changed?.Invoke(record is EndedRecord && known is not null ? known.Record : record);
    }

    /// <summary>Removes a record, unless it was replaced.</summary>
    public void Forget(SubscriptionRecord record)
    {
        lock (_gate)
        {
            if (!ReferenceEquals(EntryOf(record.Stream, record.Id)?.Record, record))
            {
                return;
            }

            Count--;
            _ = _streams[record.Stream] is Dictionary<Guid, Entry> { Count: > 1 } several ? several.Remove(record.Id) : _streams.Remove(record.Stream);
        }

        Changed?.Invoke(record);
    }

    /// <summary>Only the thread that applies records may call this.</summary>
    public void ForgetEnded(DateTimeOffset now)
    {
        while (_ended.TryPeek(out _, out var version) && version < (now - EndedRetention).UtcTicks)
        {
            Forget(_ended.Dequeue());
        }
    }

    private static IEnumerable<Entry> EntriesIn(object slot) => slot is Entry single ? [single] : ((Dictionary<Guid, Entry>)slot).Values;

    private Entry? EntryOf(string stream, Guid id) => _streams.GetValueOrDefault(stream) switch
    {
        Entry single when single.Record.Id == id => single,
        Dictionary<Guid, Entry> several => several.GetValueOrDefault(id),
        _ => null,
    };

    private void Put(Entry entry)
    {
        var (stream, id) = entry.Record;
        switch (_streams.GetValueOrDefault(stream))
        {
            case Dictionary<Guid, Entry> several:
                several[id] = entry;
                break;
            case Entry other when other.Record.Id != id:
                _streams[stream] = new Dictionary<Guid, Entry> { [other.Record.Id] = other, [id] = entry };
                break;
            default:
                _streams[stream] = entry;
                break;
        }

        if (entry.Record is EndedRecord ended)
        {
            _ended.Enqueue(ended, ended.Version);
        }
    }

    private sealed class Entry(SubscriptionRecord record, LogGeneration source)
    {
        public SubscriptionRecord Record => record;

        public LogGeneration Source { get; set; } = source;
    }
}
