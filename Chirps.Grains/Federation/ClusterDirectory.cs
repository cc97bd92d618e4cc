using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Runtime.CompilerServices;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Chirps.Grains.Federation;

/// <summary>A cluster as currently known to this node.</summary>
/// <param name="Nodes">The nodes to call: the live ones, or the suspects if none is alive.</param>
/// <param name="IsAmbiguous">Whether two Orleans clusters use the name.</param>
internal sealed record ForeignCluster(MemberId[] Nodes, bool IsAmbiguous)
{
    private readonly FrozenSet<MemberId> _nodes = Nodes.ToFrozenSet();

    public bool Has(MemberId node) => _nodes.Contains(node);
}

/// <summary>The clusters of the mesh, read from the <see cref="ClusterCard"/>s that their silos publish. Thread-safe.</summary>
internal sealed class ClusterDirectory(IServiceProvider services, IOptions<ChirpsClustersOptions> options, IOptions<ClusterOptions> orleans)
{
    /// <summary>The maximum number of clusters whose grain classes are kept, including those that the mesh has forgotten.</summary>
    private const int RememberedMax = 1000;

    /// <summary>The unit in which round trips are compared. Nodes with the same number of units count as equally near.</summary>
    private static readonly TimeSpan _equallyNear = TimeSpan.FromMilliseconds(1);

    /// <summary>How long a distance is cached. Reading the statistics of a connection costs more than a call.</summary>
    private static readonly TimeSpan _distanceTime = TimeSpan.FromSeconds(1);

    private readonly ConditionalWeakTable<NodeStateView, StrongBox<ClusterCard?>> _cards = [];
    private readonly ConcurrentDictionary<string, FrozenDictionary<string, string>> _classes = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<MemberId, (long Steps, long At)> _distances = new();
    private volatile Snapshot? _snapshot;

    /// <summary>The name of this cluster.</summary>
    public string Self { get; } = options.Value.Name ?? orleans.Value.ClusterId;

    /// <summary>Whether this cluster may not use its name. It then makes no calls either, because references to its grains would lead to the other cluster with that name.</summary>
    public bool IsRefused { get; set; }

    /// <summary>The clusters that accept calls, sorted by name.</summary>
    public IReadOnlyList<KnownCluster> Known
        => [.. Read().Clusters
            .OrderBy(static one => one.Key, StringComparer.Ordinal)
            .Select(static one => new KnownCluster(one.Key, [.. one.Value.Nodes.Select(static node => node.ToNodeId())], one.Value.IsAmbiguous))];

    private INodeContext Node
        => field ??= services.GetService<INodeContext>() ?? throw new InvalidOperationException($"{nameof(ChirpsClustersExtensions.AddChirpsClusters)} needs AddChirps: the program has no mesh node.");

    private GrainInterfaceTypeToGrainTypeResolver Resolver => field ??= services.GetRequiredService<GrainInterfaceTypeToGrainTypeResolver>();

    /// <summary>Returns a cluster; <see langword="null"/> if the mesh knows none of its nodes. All of them may be away.</summary>
    public ForeignCluster? Find(string cluster) => Read().Clusters.GetValueOrDefault(cluster);

    /// <summary>Returns whether this node has known the cluster at any time since it started.</summary>
    public bool HasSeen(string cluster) => _classes.ContainsKey(cluster);

    /// <summary>Returns the grain type that implements an interface in another cluster; <see langword="null"/> if that cluster is not known yet or does not open the interface.</summary>
    public GrainType? ClassOf(string cluster, GrainInterfaceType grainInterface)
    {
        _ = Read();
        if (!_classes.TryGetValue(cluster, out var classes))
        {
            return null;
        }

        var text = grainInterface.ToString();
        var arguments = text.IndexOf('[', StringComparison.Ordinal);
        var nameEnd = arguments < 0 ? text.Length : arguments;
        return classes.TryGetValue(text[..nameEnd], out var type) ? GrainType.Create(type + text[nameEnd..]) : null;
    }

    /// <summary>Returns the grain type that implements an interface in this cluster.</summary>
    public GrainType? ClassOf(GrainInterfaceType grainInterface) => Resolver.TryGetGrainType(grainInterface, out var type) ? type : null;

    /// <summary>Returns the node of a silo of this cluster.</summary>
    public MemberId? NodeOf(SiloAddress silo)
    {
        var address = silo.ToParsableString();
        return Node.ClusterState.FirstOrDefault(state => CardOf(state) is { } card && card.Cluster == Self && card.Silo == address)?.Owner;
    }

    /// <summary>Returns the cards of all nodes.</summary>
    public IEnumerable<(MemberId Node, ClusterCard Card)> Cards() => Node.ClusterState.Select(state => (state.Owner, Card: CardOf(state)!)).Where(static one => one.Card is not null);

    /// <summary>Chooses a node for a call: one of the nearest, and the same one for all calls to a grain, which preserves their order.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="nodes">The nodes of its cluster.</param>
    /// <param name="tried">The nodes that have already failed to execute the call.</param>
    /// <returns><see langword="null"/> if all were tried.</returns>
    public MemberId? Choose(GrainId grain, MemberId[] nodes, List<MemberId>? tried)
    {
        if (nodes.Length == 1)
        {
            return tried?.Contains(nodes[0]) == true ? null : nodes[0];
        }

        var hash = grain.GetUniformHashCode();
        (MemberId Node, long Distance, uint Rank)? best = null;
        foreach (var node in nodes)
        {
            if (tried?.Contains(node) != true)
            {
                var (distance, rank) = (DistanceOf(node), Mix(hash ^ (uint)node.GetHashCode()));
                if (best is not { } other || (other.Distance, other.Rank).CompareTo((distance, rank)) > 0)
                {
                    best = (node, distance, rank);
                }
            }
        }

        return best?.Node;
    }

    private static uint Mix(uint value)
    {
        value = (value ^ (value >> 16)) * 0x85ebca6b;
        value = (value ^ (value >> 13)) * 0xc2b2ae35;
        return value ^ (value >> 16);
    }

    /// <summary>Returns the round trip in units of <see cref="_equallyNear"/>.</summary>
    private long DistanceOf(MemberId id)
    {
        var now = Environment.TickCount64;
        var isNew = !_distances.TryGetValue(id, out var known);
        if (isNew)
        {
            _distances.RemoveForgotten(Node.Membership);
        }

        if (isNew || now - known.At > _distanceTime.TotalMilliseconds)
        {
            _distances[id] = known = ((Node.Link(id)?.Transport.SmoothedRtt ?? TimeSpan.Zero).Ticks / _equallyNear.Ticks, now);
        }

        return known.Steps;
    }

    private ClusterCard? CardOf(NodeStateView state) => _cards.GetValue(state, static state => new(ClusterCard.Of(state))).Value;

    private Snapshot Read()
    {
        // Both views are immutable and replaced at each change, so comparing references is enough.
        var (states, members) = (Node.ClusterState, Node.Membership);
        if (_snapshot is { } known && ReferenceEquals(known.States, states) && ReferenceEquals(known.Members, members))
        {
            return known;
        }

        var clusters = new Dictionary<string, ForeignCluster>(StringComparer.Ordinal);
        foreach (var cluster in Cards().Where(static one => one.Card.TakesCalls).OrderBy(static one => one.Node).GroupBy(static one => one.Card.Cluster, StringComparer.Ordinal))
        {
            // A suspect may only be slow, but a live node answers sooner.
            var byStatus = cluster.ToLookup(one => members.TryGet(one.Node, out var member) ? member.Status : MemberStatus.Dead);
            var present = byStatus[MemberStatus.Alive].Any() ? byStatus[MemberStatus.Alive] : byStatus[MemberStatus.Suspect];
            clusters[cluster.Key] = new([.. present.Select(static one => one.Node)], present.Any(static one => one.Card.State == ClusterCardState.Ambiguous));
            if (_classes.Count < RememberedMax || _classes.ContainsKey(cluster.Key))
            {
                _classes[cluster.Key] = cluster.SelectMany(static one => one.Card.Classes).DistinctBy(static one => one.Key).ToFrozenDictionary(StringComparer.Ordinal);
            }
        }

        return _snapshot = new Snapshot(states, members, clusters);
    }

    private sealed record Snapshot(IReadOnlyList<NodeStateView> States, MembershipView Members, Dictionary<string, ForeignCluster> Clusters);
}
