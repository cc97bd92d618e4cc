using System.Diagnostics.CodeAnalysis;
using Chirps.Channels.StreamSubscriptions;
using Chirps.Grains.Cluster;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>Silos of 0.5.0 keep subscriptions only in the <see cref="SubscriptionTable"/>. This feeds it from the log while they run, and imports their changes. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Its semaphore never creates a wait handle.")]
internal sealed class OlderSilos
{
    /// <summary>Every silo imports each subscription, and a late one must not bring an ended one back.</summary>
    private const long ImportedVersion = 1;

    private const int ImportEntriesMax = 10_000;

    /// <summary>A record can be stored this long after the time in its version.</summary>
    private const long LateTicks = TimeSpan.TicksPerMinute;

    private readonly DeliveryServices _services;
    private readonly SubscriptionTable _table;
    private readonly string _prefix;

    /// <summary>This entry says that the table has got all records from before its version. Older silos pass it on, and lose it with the rest.</summary>
    private readonly string _fedKey;
    private readonly SemaphoreSlim _importing = new(1);
    private readonly Lock _feeding = new();

    /// <summary>The changes that are not imported, with the state before the first of them.</summary>
    private readonly Dictionary<string, (byte[]? Before, SubscriptionEntry After)> _changes = [];
    private long _fedUntil;

    public OlderSilos(DeliveryServices services)
    {
        (_services, _table, _prefix, _fedKey) = (services, services.Silo.GetRequiredService<SubscriptionTable>(), $"{services.Provider}/", $"chirps.fed:{services.Provider}");
        if (!services.Explicit.HasOwnStore)
        {
            _table.Replaced += Record;
            Array.ForEach(_table.All, entry => Record(null, entry));
            services.Table.Feeds.Enqueue(FeedNewSiloAsync);
        }
    }

    private SubscriptionSet Records => _services.Registry.Records;

    private bool IsNeeded => !_services.Explicit.HasOwnStore && _services.Table.HasOlder;

    /// <summary>Imports the table. After a rollback, it also tells which subscriptions have ended meanwhile.</summary>
    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        if (IsNeeded && !_services.Table.HasMetNewer && _table.Find(_fedKey) is { Version: var fed })
        {
            var runs = _services.Explicit.Runs;
            var ended = Records.All().OfType<ExplicitRecord>()
                .Where(one => one.Version < fed && !runs.Others.Any(other => other.Cluster == one.Cluster)).GroupBy(static one => one.Stream)
                .SelectMany(stream => stream.ExceptBy(IdsIn(_table.Find(_prefix + stream.Key)?.State), static one => one.Id));
            await _services.Registry.WriteAsync([.. ended.Select(static one => one.End())], cancellationToken);
        }

        await ImportAsync(cancellationToken);
    }

    /// <summary>Completes when the log has the changes that have arrived.</summary>
    public async Task ImportAsync(CancellationToken cancellationToken)
    {
        if (_changes.Count == 0)
        {
            return;
        }

        await _importing.WaitAsync(cancellationToken);
        try
        {
            foreach (var changes in Pending().Chunk(ImportEntriesMax))
            {
                await _services.Registry.WriteAsync([], cancellationToken);
                await _services.Registry.WriteAsync([.. changes.SelectMany(change => RecordsOf(change.Before, change.After)).Distinct()], cancellationToken);
                Array.ForEach(changes, change => Finish(change.After));
            }
        }
        finally
        {
            _importing.Release();
        }
    }

    /// <summary>Passes on a change of this silo, before its notice is stored.</summary>
    public async Task MirrorAsync(string stream)
    {
        if (IsNeeded)
        {
            await ImportAsync(_services.Stopping);
            await _services.Silo.GetRequiredService<ClusterLink>().PublishAsync(EntryOf(stream, Applying(stream)));
        }
    }

    /// <summary>Passes on all other changes, such as those of another cluster.</summary>
    /// <param name="synced">The records from before this time are known.</param>
    public void Feed(DateTimeOffset synced)
    {
        if (!IsNeeded)
        {
            _fedUntil = 0;
            return;
        }

        FeedChanges();
        _fedUntil = synced.UtcTicks - LateTicks;
        if (_services.Table.IsIdle)
        {
            _services.Table.ShareWithOlder([new SubscriptionEntry(_fedKey, synced.UtcTicks, 0, [])]);
        }
    }

    private async Task FeedNewSiloAsync()
    {
        if (_services.Registry.Loaded.IsCompleted)
        {
            // That silo waits for two seconds, and may itself host the store.
            using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(300));
            await _services.Registry.SyncAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            FeedChanges();
        }
    }

    private void FeedChanges()
    {
        lock (_feeding)
        {
            var streams = Records.All().Where(one => one.Version >= _fedUntil && one.Stream != ClassRecord.NoStream).Select(static one => one.Stream);
            var former = _fedUntil > 0 ? [] : _table.All.Where(IsOwn).Select(entry => entry.Key[_prefix.Length..]);
            _services.Table.ShareWithOlder([.. streams.Union(former).Select(CorrectionOf).OfType<SubscriptionEntry>()]);
        }
    }

    /// <returns><see langword="null"/> if the table agrees with this copy of the log, or may be ahead of it.</returns>
    private SubscriptionEntry? CorrectionOf(string stream)
    {
        var entry = _table.Find(_prefix + stream);
        if (entry is { IsLogged: false } || entry?.Version >= Math.Max(VersionOf(stream), (_services.Time.GetUtcNow() - SubscriptionSet.EndedRetention).UtcTicks))
        {
            return null;
        }

        var applying = Applying(stream);
        return IdsIn(entry?.State).SetEquals(applying.Select(static one => one.SubscriptionId.Guid)) ? null : EntryOf(stream, applying);
    }

    /// <summary>It keeps the former tag, or older silos would prefer what they find in their <c>PubSubStore</c>.</summary>
    private SubscriptionEntry EntryOf(string stream, PubSubSubscriptionState[] subscriptions)
    {
        var (former, state) = (_table.Find(_prefix + stream), RendezvousState.Serialize(_services.Serializer, subscriptions));
        return new SubscriptionEntry(_prefix + stream, Math.Max(VersionOf(stream), former?.Version + 1 ?? 0), subscriptions.Length, state, former?.Tag) { IsLogged = true };
    }

    private PubSubSubscriptionState[] Applying(string stream) => Array.ConvertAll(_services.Explicit.Runs.Applying(Records.Of<ExplicitRecord>(stream)), one => one.ToState(_services.Provider));

    private long VersionOf(string stream) => Records.Of<SubscriptionRecord>(stream).Select(static one => one.Version).DefaultIfEmpty().Max();

    private HashSet<Guid> IdsIn(byte[]? state) => [.. RendezvousState.Deserialize(_services.Serializer, state).Select(static one => one.SubscriptionId.Guid)];

    private bool IsOwn(SubscriptionEntry entry) => entry.Key.StartsWith(_prefix, StringComparison.Ordinal);

    private List<SubscriptionRecord> RecordsOf(byte[]? before, SubscriptionEntry after)
    {
        var (runs, ended, records) = (_services.Explicit.Runs, IdsIn(before), new List<SubscriptionRecord>());
        foreach (var state in RendezvousState.Deserialize(_services.Serializer, after.State))
        {
            var record = state.ToRecord(runs.Own, runs.Run);
            var (isNew, known) = (!ended.Remove(record.Id), Records.Find(record.Stream, record.Id));
            if (known is null)
            {
                records.AddRange([.. _services.Classes.MissingFor(record), record with { Version = ImportedVersion }]);
            }
            else if (isNew && state.Consumer.IsExternalClient() && (known is not ExplicitRecord former || runs.IsInherited(former)))
            {
                records.Add(record); // the client has subscribed again
            }
        }

        return [.. records, .. ended.Select(id => new EndedRecord(after.Key[_prefix.Length..], id))];
    }

    private void Record(SubscriptionEntry? before, SubscriptionEntry after)
    {
        lock (_changes)
        {
            var isPending = _changes.TryGetValue(after.Key, out var earlier);
            if (IsOwn(after) && !after.IsLogged && !(isPending && earlier.After.Version > after.Version))
            {
                _changes[after.Key] = (isPending ? earlier.Before : before?.State, after);
            }
        }
    }

    private (byte[]? Before, SubscriptionEntry After)[] Pending()
    {
        lock (_changes)
        {
            return [.. _changes.Values];
        }
    }

    private void Finish(SubscriptionEntry imported)
    {
        _table.MarkLogged(imported);
        lock (_changes)
        {
            if (_changes.Remove(imported.Key, out var latest) && latest.After.Version != imported.Version)
            {
                _changes[imported.Key] = (imported.State, latest.After);
            }
        }
    }
}
