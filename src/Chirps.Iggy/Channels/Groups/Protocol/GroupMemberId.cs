using System.Globalization;
using Chirps.Channels.Steering;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Channels.Groups.Protocol;

/// <summary>The id of a member: <c>NODE/RANDOM-GENERATION/KIND</c>. The last two are part of it, because the snapshots of older versions would drop other fields.</summary>
internal static class GroupMemberId
{
    private const string Steerable = "/steerable";
    private const string Hold = "/hold";

    /// <param name="node">This node; <see langword="null"/> for a reader without one.</param>
    public static string New(Member? node) => Create(node, Steerable);

    /// <summary>Returns an id for a <see cref="GroupHold"/>.</summary>
    public static string OfHold(Member node) => Create(node, Hold);

    public static string NodeOf(string id) => id.Split('/')[0];

    /// <summary>Returns the node of a member if a node's mesh knows it. Another mesh can have the same names, so its process must be the same too. Up to 0.6, ids do not name that.</summary>
    public static Member? NodeIn(INodeContext mesh, string id)
    {
        if (!MemberId.TryParse(NodeOf(id), out var name) || !mesh.Membership.TryGet(name, out var node))
        {
            return null;
        }

        var generation = id.Split('/').ElementAtOrDefault(1)?.Split('-').ElementAtOrDefault(1);
        var isSame = generation is null ? MayBeOlder() : generation == GenerationOf(node);
        return isSame ? node : null;

        // The key-values of a present node may not have arrived yet.
        bool MayBeOlder() => mesh.ClusterState.FirstOrDefault(state => state.Owner == name) is { } known ? MemberVersion.IsAtMost06(known) : node.IsPresent;
    }

    public static bool IsHold(string id) => id.EndsWith(Hold, StringComparison.Ordinal);

    /// <summary>Whether the member runs 0.5 or an older version, which ignores pauses and positions.</summary>
    public static bool IsOlder(string id) => id.AsSpan().Count('/') < 2;

    private static string Create(Member? node, string kind) => $"{node?.Id}/{Guid.NewGuid().ToString("N")[..12]}-{GenerationOf(node)}{kind}";

    private static string? GenerationOf(Member? node) => node?.Generation.Value.ToString("x", CultureInfo.InvariantCulture);
}
