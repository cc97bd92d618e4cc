using System.Collections.Concurrent;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Stores;
using Chirps.Channels.StreamSubscriptions;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>The classes of a provider's subscribers. Orleans knows a class only while a silo of this cluster has it, so they are recorded in the log. Thread-safe.</summary>
internal sealed partial class SubscriberClasses
{
    private const int PollMilliseconds = 50;

    /// <summary>A class that is away for less is probably on a silo that restarts.</summary>
    private static readonly TimeSpan _reportTime = TimeSpan.FromSeconds(30);

    private readonly DeliveryServices _services;
    private readonly IClusterManifestProvider _manifests;
    private readonly ConcurrentDictionary<GrainClass, IStreamPubSub?> _registries = new();
    private readonly ConcurrentDictionary<ClassNeed, (long Since, DurableProblem Problem)> _awaited = new();
    private readonly Lock _gate = new();
    private readonly long _startedAt;

    /// <summary>The classes that were seen, and are not in the log yet. Their silo may be gone before that.</summary>
    private readonly HashSet<ClassRecord> _unrecorded = [];
    private volatile Known? _known;
    private int _changes;

    public SubscriberClasses(DeliveryServices services)
    {
        (_services, _manifests, _startedAt) = (services, services.Silo.GetRequiredService<IClusterManifestProvider>(), services.Time.GetTimestamp());
        services.Registry.Records.Changed += record => Interlocked.Add(ref _changes, record is ClassRecord ? 1 : 0);
    }

    /// <summary>Rises when silos, clusters or classes come or go.</summary>
    public int Version => Current.Version;

    private Known Current => _known is { } known && known.Inputs == Inputs ? known : Update();

    private (ClusterManifest Manifest, int Changes, ClusterRun[] Others) Inputs => (_manifests.Current, Volatile.Read(ref _changes), _services.Peers.Current.OtherClusters);

    /// <summary>Learns the classes of silos that come and go between two events.</summary>
    public async Task WatchAsync(CancellationToken stopping)
    {
        await foreach (var manifest in _manifests.Updates.WithCancellation(stopping))
        {
            lock (_gate)
            {
                // On a busy silo, the current manifest may already lack a silo of this one.
                Learn(manifest);
                Interlocked.Increment(ref _changes);
                Update();
            }
        }
    }

    /// <summary>Waits until this silo knows the classes of the silos that it has joined. They arrive a moment after its start.</summary>
    public async Task KnownAsync(CancellationToken cancellationToken)
    {
        while (_services.Silos.CurrentSnapshot.Members.Any(silo => silo.Value.Status == SiloStatus.Active && !_manifests.Current.Silos.ContainsKey(silo.Key)))
        {
            await Task.Delay(PollMilliseconds, cancellationToken);
        }
    }

    public async ValueTask<List<Subscription>> FindImplicitAsync(QualifiedStreamId stream)
    {
        var (map, found) = (Current.Map, new List<Subscription>());
        foreach (var one in _services.Options.PubSubType == StreamPubSubType.ExplicitGrainBasedOnly ? [] : map.Implicit)
        {
            try
            {
                // For implicit subscriptions, this registers nothing.
                IEnumerable<PubSubSubscriptionState> states = _registries.GetOrAdd(one, RegistryOf) is { } registry ? await registry.RegisterProducer(stream, default) : [];
                found.AddRange(states.Where(static state => UnfitKeys.Fits(state.Consumer)).Select(state => new Subscription(state) { Bindings = one.Bindings }));
            }
            catch (Exception exception) when (exception is ArgumentException || (exception is not OutOfMemoryException && !map.IsLocal(one)))
            {
                // The key of the stream does not fit the class, or its mapper is missing. Neither concerns the other subscribers.
                LogUnusable(_services.Log, _services.Provider, one.Name, exception);
            }
        }

        return found;
    }

    /// <summary>Returns the cluster that serves a subscription.</summary>
    /// <exception cref="AbsentClassException">None can.</exception>
    /// <exception cref="SiloUnavailableException">Its cluster has stopped since the lookup. The next one may find a successor.</exception>
    public string ClusterOf(Subscription subscription)
    {
        var (record, need) = (subscription.Successor ?? subscription.Record, NeedOf(subscription));
        var cluster = Current.Map.ClusterOf(need) ?? throw Absent(need);
        var isOutdated = record is not null && cluster != record.Cluster && !subscription.IsInherited && _services.Explicit.LogDecides(record);
        return isOutdated ? throw new SiloUnavailableException($"Cluster '{record!.Cluster}' has stopped.") : cluster;
    }

    /// <summary>Returns for how long events have waited for the class of a subscriber; <see langword="null"/> if a cluster has it.</summary>
    public TimeSpan? AbsenceOf(Subscription subscription)
    {
        var need = NeedOf(subscription);
        return Current.Map.ClusterOf(need) is null ? Absent(need).Time : null;
    }

    /// <summary>Returns the record of the class of a new subscriber, unless the log has one.</summary>
    public IEnumerable<ClassRecord> MissingFor(ExplicitRecord record)
        => record.Grain().IsClient() || record.Grain().IsSystemTarget() || Current.Map.IsAnnounced(record.Class) ? [] : [new GrainClass(record.Class, "").RecordIn(_services.Cluster)];

    /// <summary>Stores which classes this cluster has, and retires those that have been absent for the retention of the events.</summary>
    public async Task RecordAsync(CancellationToken cancellationToken)
    {
        var (map, now) = (Current.Map, _services.Time.GetUtcNow());
        ClassRecord[] seen;
        lock (_gate)
        {
            seen = [.. _unrecorded];
        }

        if (map.Corrections(now).UnionBy(seen, static one => one.Id).ToArray() is [_, ..] corrections)
        {
            await _services.Registry.WriteAsync(corrections, cancellationToken);
        }

        lock (_gate)
        {
            _unrecorded.ExceptWith(seen);
            Interlocked.Add(ref _changes, seen.Length);
        }

        // After a long stop of all silos, the one with the class may only be later than this one.
        foreach (var (name, since) in _services.Time.GetElapsedTime(_startedAt) > _services.Retry.Duration ? map.Absent() : [])
        {
            if (now - since > await RetentionAsync())
            {
                await _services.Registry.WriteAsync(_services.Registry.Records.Retire(name), cancellationToken);
                LogClassGone(_services.Log, GrainType.Create(name), now - since, _services.Provider);
            }
        }
    }

    private ClassNeed NeedOf(Subscription subscription)
    {
        // A later cluster with the same id is not the maker.
        var record = subscription.Successor ?? subscription.Record;
        return new ClassNeed(subscription.Grain.Type, subscription.Bindings, record is not null && !_services.Explicit.Runs.IsInherited(record) ? record.Cluster : null);
    }

    private async Task<TimeSpan?> RetentionAsync()
    {
        try
        {
            return (await _services.Reading.Channels.FindAsync(_services.Reading.Source.Required(), _services.Channel))?.Limit;
        }
        catch (StoreException)
        {
            return null;
        }
    }

    private AbsentClassException Absent(ClassNeed need)
    {
        lock (_gate)
        {
            if (Current.Map.ClusterOf(need) is not null)
            {
                return new AbsentClassException(need.Type, TimeSpan.MinValue);
            }

            var (since, problem) = _awaited.GetOrAdd(need, _ => (_services.Time.GetTimestamp(), _services.Reading.Health.Track(ProblemKind.AbsentClass, $"grain class {need.Type}")));
            var time = _services.Time.GetElapsedTime(since);
            if (time >= _reportTime)
            {
                problem.Report($"its events wait, and then become dead letters. If you have removed it, run: chirps subscriptions {_services.Channel} --retire {need.Type}");
            }

            return new AbsentClassException(need.Type, time);
        }
    }

    private Known Update()
    {
        lock (_gate)
        {
            var (inputs, former, own) = (Inputs, _known, _services.Cluster);
            if (former is not null && former.Inputs == inputs)
            {
                return former;
            }

            var local = Learn(inputs.Manifest);
            var stored = _services.Registry.Records.Of<ClassRecord>(ClassRecord.NoStream);
            _unrecorded.RemoveWhere(one => Array.Exists(stored, known => known.Id == one.Id));

            var silos = _services.Peers.Current.Silos.Append(new(default, own, _services.Table.Run));
            var map = new ClassMap(own, [.. silos.OrderBy(static silo => silo.Run).Select(static silo => silo.Cluster).Distinct()], local, [.. stored, .. _unrecorded]);
            foreach (var (need, (_, problem)) in _awaited.Where(one => map.ClusterOf(one.Key) is not null || !map.IsStored(one.Key.Type.ToString()!)))
            {
                _awaited.TryRemove(need, out _);
                problem.Clear();
            }

            return _known = new Known(inputs, map, former?.Version + 1 ?? 0);
        }
    }

    /// <summary>Returns the classes of this cluster, and keeps those with implicit subscriptions for the log. Call it with the lock held.</summary>
    private GrainClass[] Learn(ClusterManifest manifest)
    {
        var grains = manifest.AllGrainManifests.Append(_manifests.LocalGrainManifest).SelectMany(static silo => silo.Grains);
        var hasImplicit = _services.Options.PubSubType != StreamPubSubType.ExplicitGrainBasedOnly;
        GrainClass[] local = [.. grains.Select(grain => hasImplicit ? GrainClass.Of(grain.Key, grain.Value) : new(grain.Key.ToString()!, "")).Distinct()];
        _unrecorded.UnionWith(local.Where(static one => one.Bindings.Length > 0).Select(one => one.RecordIn(_services.Cluster)));
        return local;
    }

    private IStreamPubSub? RegistryOf(GrainClass one)
    {
        try
        {
            return one.ToRegistry(_services.Silo);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException && !Current.Map.IsLocal(one))
        {
            LogUnusable(_services.Log, _services.Provider, one.Name, exception);
            return null;
        }
    }

    [LoggerMessage(4184, LogLevel.Warning, "No silo has had grain class {GrainType} for {Time}, so provider {Provider} has ended its subscriptions")]
    private static partial void LogClassGone(ILogger logger, GrainType grainType, TimeSpan time, string provider);

    [LoggerMessage(4187, LogLevel.Warning, "Provider {Provider} passes over events for grain class {GrainType}, because this silo cannot apply the implicit subscription of that class")]
    private static partial void LogUnusable(ILogger logger, string provider, string grainType, Exception exception);

    private sealed record Known((ClusterManifest Manifest, int Changes, ClusterRun[] Others) Inputs, ClassMap Map, int Version);
}

/// <summary>The exception that is thrown when no silo can serve a subscriber. Its time is how long events have waited for the class.</summary>
internal sealed class AbsentClassException(GrainType type, TimeSpan time) : Exception($"No silo has grain class {type}.")
{
    public TimeSpan Time => time;
}
