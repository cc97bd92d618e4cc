using Chirps.Channels.StreamSubscriptions;
using Chirps.Grains.DurableStream;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>Finds the explicit subscriptions of a stream: in the log, in a persistent <c>PubSubStore</c>, and on older silos. Thread-safe.</summary>
internal sealed class ExplicitSubscriptions(DeliveryServices services)
{
    private const int QuickAttemptsMax = 10;

    private readonly long _startedAt = services.Time.GetTimestamp();

    public TimeSpan RenewalTime { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>Whether the silo has just started, so that its program may be about to call the grains that subscribe again.</summary>
    public bool AwaitsRenewals => services.Time.GetElapsedTime(_startedAt) < RenewalTime;

    /// <summary>Whether the application's storage keeps new subscriptions. The log then only adds where and when they were made.</summary>
    public bool HasOwnStore { get; } = services.Silo.GetKeyedService<IGrainStorage>(services.Provider) is not NoStorage;

    public ClusterRuns Runs => new(services.Cluster, services.Table.Run, services.Peers.Current.OtherClusters);

    private SubscriptionSet Records => services.Registry.Records;

    /// <summary>Returns all records of a stream, including those that do not apply.</summary>
    public ExplicitRecord[] Stored(StreamId stream) => Array.FindAll(Records.Of<ExplicitRecord>(stream.ToString()), one => one.StreamId() == stream);

    /// <summary>Whether the log decides that a subscription exists. One from before the application added its storage is not in that.</summary>
    public bool LogDecides(ExplicitRecord record) => !HasOwnStore || !record.IsInOwnStore;

    /// <summary>Call it after the log was read.</summary>
    public async ValueTask<IEnumerable<Subscription>> FindAsync(QualifiedStreamId stream)
    {
        if (services.Options.PubSubType == StreamPubSubType.ImplicitOnly)
        {
            return [];
        }

        if (HasOwnStore)
        {
            return (await FindInOwnStoreAsync(stream)).UnionBy(FindInLog(stream), static one => one.Id);
        }

        // An older silo stores its notice first, and its grain answers only after the change.
        var asked = services.Table.HasOlder ? await AskAsync(stream) : [];
        await services.Older.ImportAsync(services.Stopping);
        Subscription[] unknown = [.. asked.Where(one => RecordOf(one) is null).Select(static one => new Subscription(one))];
        return FindInLog(stream).Concat(unknown).DistinctBy(static one => one.Id);
    }

    private IEnumerable<Subscription> FindInLog(StreamId stream)
    {
        var (runs, stored) = (Runs, Stored(stream));
        var applying = runs.Applying(stored);
        var superseded = ClusterRuns.Superseded(stored, applying).Where(one => LogDecides(one.Record));
        return applying.Where(LogDecides).Select(one => new Subscription(one.ToState(services.Provider)) { Record = one, IsInherited = runs.IsInherited(one) })
            .Concat(superseded.Select(one
                => new Subscription(one.Successor.ToState(services.Provider)) { Record = one.Record, Successor = one.Successor, IsInherited = runs.IsInherited(one.Successor) }));
    }

    private async Task<IEnumerable<Subscription>> FindInOwnStoreAsync(QualifiedStreamId stream)
    {
        // The grain does not notice what another cluster changes in their storage.
        var foreign = Array.FindAll(Stored(stream), one => one.IsInOwnStore && one.Cluster != services.Cluster);
        IEnumerable<PubSubSubscriptionState> found = await AskAsync(stream);
        if (foreign.ExceptBy(found.Select(static one => one.SubscriptionId.Guid), static one => one.Id).Any() || found.Any(one => RecordOf(one) is EndedRecord))
        {
            await services.Orleans.ReloadAsync(stream);
            found = await AskAsync(stream);
        }

        // The storage can be ahead of this copy of the log, and behind a change that another cluster is making.
        if (found.Any(one => RecordOf(one) is null))
        {
            await services.Registry.SyncAsync(services.Stopping);
        }

        if (Runs is { Others: [_, ..] } runs)
        {
            found = found.Where(one => RecordOf(one) is not EndedRecord).Union(foreign.Where(one => !runs.IsInherited(one)).Select(one => one.ToState(services.Provider)));
        }

        return found.Select(one => new Subscription(one) { Record = RecordOf(one) as ExplicitRecord });
    }

    private SubscriptionRecord? RecordOf(PubSubSubscriptionState state) => Records.Find(state.Stream.StreamId.ToString(), state.SubscriptionId.Guid);

    private async Task<PubSubSubscriptionState[]> AskAsync(QualifiedStreamId stream)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await services.Orleans.ExplicitSubscriptionsAsync(stream);
            }
            catch (Exception exception) when (exception is OrleansMessageRejectionException or SiloUnavailableException && attempt < QuickAttemptsMax)
            {
                await Task.Delay(DurableBackoff.QuickPause(attempt));
            }
        }
    }
}
