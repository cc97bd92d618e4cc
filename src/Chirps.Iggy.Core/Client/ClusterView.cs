using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Client;

/// <summary>The servers of a cluster, as one of them has listed them. Immutable.</summary>
/// <param name="Nodes">The records of the servers; none for a standalone server.</param>
/// <param name="Members">The link to each of them, in the same order.</param>
/// <param name="IsEmbedded">Whether the standalone server is an embedded one.</param>
internal sealed record ClusterView(ClusterNode[] Nodes, ServerLink[] Members, bool IsEmbedded = false)
{
    /// <summary>Whether there are several servers.</summary>
    public bool IsCluster => Members.Length > 0;

    /// <summary>The leader of the metadata. During an election, there may be none, or it may be the dead one.</summary>
    public ServerLink? Leader { get; } = Members.Where((_, index) => Nodes[index] is { Role: ClusterNode.Leader, Status: ClusterNode.Healthy }).FirstOrDefault();

    /// <summary>Returns the view of a standalone server.</summary>
    public static ClusterView Standalone(bool isEmbedded) => new([], [], isEmbedded);

    /// <summary>Returns the server with a replica id (0.12).</summary>
    public ServerLink? OfReplica(byte replica) => Find(node => node.Replica == replica);

    /// <summary>Returns the server with the address of a record.</summary>
    public ServerLink? At(ClusterNode address) => Find(node => node.Address == address.Address && node.TcpPort == address.TcpPort);

    private ServerLink? Find(Predicate<ClusterNode> match)
    {
        var index = Array.FindIndex(Nodes, match);
        return index < 0 ? null : Members[index];
    }
}
