using System.Text;

namespace Chirps;

/// <summary>Assigns keys to a set of nodes. Nodes that see the same members compute the same owners.</summary>
/// <remarks>Uses rendezvous hashing (Thaler and Ravishankar, 1998): when a node leaves, only its keys move, evenly to all others.</remarks>
public sealed class OwnerView
{
    private readonly (NodeId Node, ulong Hash)[] _nodes;

    /// <summary>Creates a view of a set of nodes.</summary>
    public OwnerView(IEnumerable<NodeId> nodes)
    {
        _nodes = [.. nodes.Distinct().Order().Select(static node => (node, Hash(node.Value)))];
        Nodes = [.. _nodes.Select(static one => one.Node)];
        Number = (long)(Hash(string.Join('\n', Nodes)) >> 1);
    }

    private Dictionary<NodeId, string> Zones { get; init; } = [];

    /// <summary>The nodes, sorted by name.</summary>
    public IReadOnlyList<NodeId> Nodes { get; }

    /// <summary>A hash of the nodes, equal on all nodes that see the same members. Send it with a request to find out whether both sides agree.</summary>
    public long Number { get; }

    /// <summary>Returns the owner of a key.</summary>
    /// <exception cref="InvalidOperationException">The view has no nodes.</exception>
    public NodeId OwnerOf(string key) => OwnersOf(key, 1) is [var owner] ? owner : throw new InvalidOperationException("The view has no nodes.");

    /// <summary>Returns the owner of a key, followed by the nodes that would own it next.</summary>
    /// <param name="key">The key.</param>
    /// <param name="count">The number of nodes to return. If the view has fewer, all are returned.</param>
    public IReadOnlyList<NodeId> OwnersOf(string key, int count)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        var hash = Hash(key);
        if (count > 1)
        {
            return [.. _nodes.OrderByDescending(node => Mix(hash ^ node.Hash)).Take(count).Select(static node => node.Node)];
        }

        var (owner, best) = (default(NodeId), 0UL);
        foreach (var (node, own) in _nodes)
        {
            var weight = Mix(hash ^ own);
            if (owner == default || weight > best)
            {
                (owner, best) = (node, weight);
            }
        }

        return owner == default ? [] : [owner];
    }

    /// <summary>Returns the owner of a key, followed by nodes for its replicas. A zone is used twice only when all zones are used. Without zones, this is <see cref="OwnersOf"/>.</summary>
    /// <inheritdoc cref="OwnersOf" path="/param" />
    public IReadOnlyList<NodeId> ReplicasOf(string key, int count)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        var byZone = OwnersOf(key, int.MaxValue).Index().GroupBy(one => Zones.GetValueOrDefault(one.Item, ""));
        var ranked = byZone.SelectMany(static zone => zone.Select(static (one, round) => (Round: round, Rank: one.Index, Node: one.Item)));
        return [.. ranked.OrderBy(static one => (one.Round, one.Rank)).Take(count).Select(static one => one.Node)];
    }

    /// <summary>Returns the view of the members that can own keys.</summary>
    internal static OwnerView Of(IEnumerable<MemberInfo> members)
    {
        var present = members.Where(IsIn).ToArray();
        return new OwnerView(present.Select(static member => member.Id))
        {
            Zones = present.Where(static member => member.Zone.Length > 0).ToDictionary(static member => member.Id, static member => member.Zone),
        };
    }

    /// <summary>Whether a member can own keys. Suspect members can, because most suspicions are refuted.</summary>
    internal static bool IsIn(MemberInfo member) => member.State is MemberState.Alive or MemberState.Suspect;

    /// <summary>Whether both views give the same owners and replicas.</summary>
    internal bool HasSameOwners(OwnerView other) => Number == other.Number && Zones.Count == other.Zones.Count && !Zones.Except(other.Zones).Any();

    /// <summary>FNV-1a, with a final mix because the last characters affect only some of its bits.</summary>
    private static ulong Hash(string text)
    {
        var hash = 14695981039346656037UL;
        foreach (var one in Encoding.UTF8.GetBytes(text))
        {
            hash = (hash ^ one) * 1099511628211UL;
        }

        return Mix(hash);
    }

    private static ulong Mix(ulong value)
    {
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }
}
