using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Subscriptions without a token share the stored position of the slowest. This stores a position for each one of a queue while it is ahead, so that it does not get the
/// backlog of another one after a restart. Thread-safe.
/// </summary>
/// <remarks>A lead only prevents repetitions. Nothing is lost if it is missing, or if an older version ignores it.</remarks>
internal sealed class Leads(DurableStreamOptions options, Func<Guid, bool> isImplicit)
{
    /// <summary>For each channel. Iggy stores at most 4,096 offsets in a partition.</summary>
    public const int StoredMax = 1000;

    private const int RequestsMax = 16;

    /// <summary>The period is this many times the duration of a run, so that hundreds of leads do not keep the store busy.</summary>
    private const int PeriodPerRunTime = 10;
    private const int PeriodMillisecondsMax = 15_000;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly Dictionary<Guid, Lead> _leads = [];
    private readonly Dictionary<StreamId, ChannelPlace> _shared = [];
    private Task _storing = Task.CompletedTask;
    private long _dueAt;

    /// <summary>Takes the leads of a channel that this silo begins to read, and where its other subscriptions begin at the earliest.</summary>
    public async Task LoadAsync(IChannelStore store, ChannelSummary channel, IReadOnlyList<ReaderRecord> records, ulong[] begin, CancellationToken cancellationToken)
    {
        // A cluster that has not read the channel continues another one of its service.
        var (stream, readers) = (ChirpsStreams.Durable(channel.Name), options.HasRead(records) ? options.ClusterReaders() : AllReaders());
        Forget(stream);

        // An implicit subscription has the same id in every cluster.
        string[] names = [.. records.Select(static record => record.Name).Where(name => DurableChannels.SubscriptionOfLead(name) is { } id && (!isImplicit(id) || IsOwn(id, name)))];
        var progress = names.Length == 0 ? [] : await store.ListProgressAsync(channel.Name, channel.Partitions, names, cancellationToken);
        lock (_gate)
        {
            _shared[stream] = new ChannelPlace(begin, null);
            foreach (var (name, done) in names.Zip(progress).OrderBy(static one => one.Second.Sum(static next => (decimal?)next)))
            {
                var id = DurableChannels.SubscriptionOfLead(name)!.Value;
                if (Find(stream, id) is { } lead)
                {
                    lead.Stored = ChannelPlace.Of(done);
                    (lead.Names, lead.IsForeign) = ([name, .. lead.Names], !IsOwn(id, name));
                }
            }
        }

        bool IsOwn(Guid id, string name) => readers.Any(reader => DurableChannels.LeadOf(id, reader) == name);
    }

    /// <summary>Forgets what was stored in a channel, because it was deleted or may be another one.</summary>
    public void Forget(StreamId stream)
    {
        lock (_gate)
        {
            _ = _shared.Remove(stream);
            foreach (var lead in _leads.Values.Where(lead => lead.Stored is not null && lead.Stream == stream))
            {
                lead.Clear();
            }
        }
    }

    /// <summary>Takes over a lead that the silo of a new subscriber has stored.</summary>
    public void Adopt(StreamId stream, Guid subscription, DurableToken stored)
    {
        lock (_gate)
        {
            if (Find(stream, subscription) is { Stored: null } lead)
            {
                (lead.Stored, lead.Names) = (new ChannelPlace(stored.Positions, null), [stored.Reader!]);
            }
        }
    }

    public DurableCursor? CursorOf(Guid subscription)
    {
        lock (_gate)
        {
            return _leads.GetValueOrDefault(subscription)?.Cursor;
        }
    }

    /// <summary>Sets the cursor of a subscription; <see langword="null"/> if the subscription has ended.</summary>
    public void Attach(StreamId stream, Guid subscription, DurableCursor? cursor)
    {
        lock (_gate)
        {
            if (Find(stream, subscription) is { } lead)
            {
                (lead.Cursor, lead.IsForeign) = (cursor, false);
            }
        }
    }

    /// <summary>Returns where a subscription continues if it was ahead.</summary>
    public DurableToken? TokenOf(Guid subscription)
    {
        lock (_gate)
        {
            return _leads.GetValueOrDefault(subscription) is { Cursor: null, Stored: { } stored } lead && SharedOf(lead).IsBehind(stored)
                ? DurableToken.Resume(lead.Names[0], otherwise: SharedOf(lead).Positions)
                : null;
        }
    }

    public void SetShared(StreamId stream, ChannelPlace done)
    {
        lock (_gate)
        {
            _shared[stream] = done;
        }
    }

    /// <summary>Starts to store the changes, unless that is still running. Many leads must not delay other progress. One call at a time.</summary>
    /// <returns>A completed task, with the exception of the previous run if it had one.</returns>
    public Task BeginStoreAsync() => _storing.IsCompleted && Environment.TickCount64 >= _dueAt ? Interlocked.Exchange(ref _storing, StoreAndPauseAsync()) : Task.CompletedTask;

    /// <summary>Makes the last attempt, for a limited time.</summary>
    public async Task EndAsync()
    {
        await FinishAsync().WaitAsync(_timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task FinishAsync()
        {
            await _storing;
            await StoreAsync(isLast: true);
        }
    }

    private ChannelPlace SharedOf(Lead lead) => _shared.GetValueOrDefault(lead.Stream, ChannelPlace.Start);

    /// <returns><see langword="null"/> if another stream has that id, which is a hash for implicit subscriptions.</returns>
    private Lead? Find(StreamId stream, Guid subscription)
    {
        var lead = _leads[subscription] = _leads.GetValueOrDefault(subscription) ?? new Lead(stream);
        return lead.Stream == stream ? lead : null;
    }

    private string[] AllReaders() => options.ServiceReader is { } service ? [.. options.ClusterReaders(), service] : options.ClusterReaders();

    /// <summary>The lead of an implicit subscription must be found by whichever silo starts first, also one of the next cluster.</summary>
    private string[] NamesOf(Guid subscription, string[] readers) => Array.ConvertAll(isImplicit(subscription) ? readers : readers[..1], reader => DurableChannels.LeadOf(subscription, reader));

    private async Task StoreAndPauseAsync()
    {
        var started = Environment.TickCount64;
        await StoreAsync(isLast: false);
        _dueAt = started + Math.Min(PeriodPerRunTime * (Environment.TickCount64 - started), PeriodMillisecondsMax);
    }

    private Task StoreAsync(bool isLast) => Parallel.ForEachAsync(TakeChanges(isLast), new ParallelOptions { MaxDegreeOfParallelism = RequestsMax }, async (change, _)
        => await options.Source.TryAsync(store => change.Place is null ? RemoveAsync(store, change.Id, change.Lead) : WriteAsync(store, change.Id, change.Lead, change.Place), _timeout));

    private List<(Guid Id, Lead Lead, ChannelPlace? Place)> TakeChanges(bool isLast)
    {
        var readers = AllReaders();
        lock (_gate)
        {
            List<(Guid, Lead, ChannelPlace?)> changes = [];
            var counts = _leads.Values.Where(static lead => lead.Stored is not null).CountBy(static lead => lead.Stream).ToDictionary();
            foreach (var (id, lead) in _leads)
            {
                var (cursor, count) = (lead.Cursor, counts.GetValueOrDefault(lead.Stream));
                var isClosed = cursor is { IsClosed: true };

                // A cursor that has not begun may still be reading the former names.
                lead.IsIncomplete |= cursor?.Done is not null && lead.Stored is not null && isImplicit(id) && NamesOf(id, readers).Except(lead.Names).Any();
                var place = lead.Decide(cursor?.Name == readers[0] ? cursor.Done : null, SharedOf(lead), isLast || isClosed);
                lead.Cursor = isClosed ? null : cursor;
                if ((place != lead.Stored || lead.IsIncomplete) && (lead.Stored is not null || count < StoredMax))
                {
                    counts[lead.Stream] = lead.Stored is null ? count + 1 : count;
                    changes.Add((id, lead, place));
                }
                else if (lead is { Cursor: null, Stored: null })
                {
                    _ = _leads.Remove(id);
                }
            }

            return changes;
        }
    }

    private async Task WriteAsync(IChannelStore store, Guid subscription, Lead lead, ChannelPlace place)
    {
        var (channel, names) = (lead.Stream.GetKeyAsString()!, NamesOf(subscription, AllReaders()));
        string[] former;
        ChannelPlace? before;
        lock (_gate)
        {
            (former, before) = ([.. lead.Names.Except(names)], lead.IsIncomplete || !lead.Names.SequenceEqual(names) ? null : lead.Stored);
            (lead.Stored, lead.Names, lead.IsIncomplete) = (place, [.. names, .. former], true);
        }

        await Task.WhenAll(names.Select(name => before is null ? place.RecordAsync(store, channel, name) : place.StoreAsync(store, channel, name, before)));
        await RemoveAsync(store, lead.Stream, former);
        lock (_gate)
        {
            (lead.Names, lead.IsIncomplete) = (names, false);
        }
    }

    private async Task RemoveAsync(IChannelStore store, Guid subscription, Lead lead)
    {
        // A cluster that has its own lead has not loaded that of its service.
        await RemoveAsync(store, lead.Stream, [.. lead.Names.Union(isImplicit(subscription) ? NamesOf(subscription, AllReaders()) : [])]);
        lock (_gate)
        {
            lead.Clear();
        }
    }

    private static async Task RemoveAsync(IChannelStore store, StreamId stream, string[] names)
        => await Task.WhenAll(names.Select(name => store.RemoveReaderAsync(stream.GetKeyAsString()!, name, CancellationToken.None)));
}
