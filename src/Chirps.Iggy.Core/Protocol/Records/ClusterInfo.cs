using System.Diagnostics.CodeAnalysis;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Records;

/// <summary>The cluster of a server. A standalone server lists itself.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Nodes">Its nodes.</param>
public sealed record ClusterInfo(string Name, IReadOnlyList<ClusterNode> Nodes)
{
    /// <summary>The name that an embedded server reports for its cluster and for itself.</summary>
    internal const string EmbeddedName = "chirps";

    /// <summary>Whether this is the list of an embedded server.</summary>
    internal bool IsEmbedded => this is { Name: EmbeddedName, Nodes: [{ Name: EmbeddedName, HttpPort: 0 }] };

    internal void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        buffer.WriteLongText(Name);
        buffer.WriteUInt32((uint)Nodes.Count);
        foreach (var node in Nodes)
        {
            bodies.WriteReplica(buffer);
            node.Write(buffer);
        }
    }

    internal static bool TryRead(ref WireReader reader, IBodyCodec bodies, [NotNullWhen(true)] out ClusterInfo? cluster)
    {
        cluster = null;
        if (!reader.TryReadLongText(out var name) || !reader.TryReadUInt32(out var count))
        {
            return false;
        }

        var nodes = new List<ClusterNode>();
        for (; count > 0; count--)
        {
            if (!bodies.TryReadReplica(ref reader, out var replica) || !ClusterNode.TryRead(ref reader, out var node))
            {
                return false;
            }

            nodes.Add(node with { Replica = replica });
        }

        cluster = new ClusterInfo(name, nodes);
        return true;
    }
}
