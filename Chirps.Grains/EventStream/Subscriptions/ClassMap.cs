using System.Collections.Concurrent;
using Chirps.Channels.StreamSubscriptions;

namespace Chirps.Grains.EventStream;

/// <summary>Which cluster has which class of subscribers at one moment, and what follows from that. Does no I/O. Thread-safe.</summary>
/// <param name="own">This cluster.</param>
/// <param name="running">The running clusters, oldest first.</param>
/// <param name="local">The classes of the silos of this cluster.</param>
/// <param name="stored">The records of all clusters.</param>
internal sealed class ClassMap(string own, string[] running, GrainClass[] local, ClassRecord[] stored)
{
    private readonly ILookup<string, GrainClass> _local = local.ToLookup(static one => one.Name);
    private readonly ILookup<string, ClassRecord> _stored = stored.ToLookup(static one => one.Class);
    private readonly ConcurrentDictionary<ClassNeed, string?> _clusters = new();

    /// <summary>The classes with implicit subscriptions, those of this cluster first.</summary>
    public GrainClass[] Implicit { get; } = [.. local.Concat(stored.Select(GrainClass.Of)).Where(static one => one.Bindings.Length > 0).Distinct()];

    public bool IsLocal(GrainClass one) => _local[one.Name].Contains(one);

    public bool IsStored(string name) => _stored.Contains(name);

    /// <summary>Whether other clusters can see that this one has a class, or else know the class at all.</summary>
    public bool IsAnnounced(string name) => Has(own, name, bindings: null) ? _stored[name].Any(one => one.Cluster == own) : IsStored(name);

    /// <summary>Returns the cluster that serves a subscription; <see langword="null"/> if it must wait for its class.</summary>
    public string? ClusterOf(ClassNeed need) => _clusters.GetOrAdd(need, static (need, map) => map.Choose(need), this);

    /// <summary>Returns the changes that make the records agree with the running silos.</summary>
    public IEnumerable<SubscriptionRecord> Corrections(DateTimeOffset now)
    {
        // Another cluster must be able to see who can take over its explicit subscribers.
        var wanted = _local.SelectMany(static versions => versions).Where(one => one.Bindings.Length > 0).Select(one => one.RecordIn(own))
            .Concat(_stored.Where(name => VersionsOf(name.Key).Any(static one => one.Bindings.Length == 0)).Select(name => new GrainClass(name.Key, "").RecordIn(own)))
            .DistinctBy(static one => one.Id).ToDictionary(static one => one.Id);
        foreach (var record in _stored.SelectMany(static records => records).Where(record => !IsOfOtherRunning(record) && !wanted.ContainsKey(record.Id)))
        {
            var hasMoved = record.Cluster != own && running.Any(cluster => Has(cluster, record.Class, record.Bindings));
            if (hasMoved || Has(own, record.Class, bindings: null))
            {
                yield return record.End();
            }
            else if (record.AbsentSince is null)
            {
                yield return record with { AbsentSince = now, Version = 0 };
            }
        }

        foreach (var record in wanted.Values.Where(one => !_stored[one.Class].Any(known => known.Id == one.Id && known.AbsentSince is null)))
        {
            yield return record;
        }
    }

    /// <summary>Returns the classes that no cluster has, each with the time since when.</summary>
    public IEnumerable<(string Name, DateTimeOffset Since)> Absent() => _stored
        .Where(name => !Has(own, name.Key, bindings: null) && name.All(static one => one.AbsentSince is not null))
        .Select(static name => (name.Key, name.Max(static one => one.AbsentSince!.Value)));

    private string? Choose(ClassNeed need)
    {
        var (name, maker) = (need.Type.ToString()!, running.Contains(need.Maker) ? need.Maker : null);
        if (need.Type.IsClient() || need.Type.IsSystemTarget())
        {
            return maker ?? own;
        }

        // An implicit subscriber can run in any cluster. The activation of an inherited one is most likely in the oldest.
        string[] candidates = need.Bindings is null ? running : [own, .. running];
        return Array.Find(maker is null ? candidates : [maker], cluster => Has(cluster, name, need.Bindings));
    }

    private bool IsOfOtherRunning(ClassRecord record) => record.Cluster != own && running.Contains(record.Cluster);

    private bool Has(string cluster, string name, string? bindings)
    {
        var versions = cluster == own ? VersionsOf(name) : _stored[name].Where(one => one.Cluster == cluster && one.AbsentSince is null).Select(GrainClass.Of);
        return versions.Any(one => bindings is null || one.Bindings == bindings);
    }

    private IEnumerable<GrainClass> VersionsOf(string name)
        => _local[GenericGrainType.TryParse(GrainType.Create(name), out var generic) ? generic.GetUnconstructedGrainType().ToString()! : name];
}

/// <summary>What a subscription needs: its class, with the bindings of an implicit one, or in the cluster that made an explicit one.</summary>
internal readonly record struct ClassNeed(GrainType Type, string? Bindings, string? Maker);
