using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Node;

namespace Chirps.Channels.Stores;

/// <summary>What durable messages need to know about the members of a node's mesh, with every store.</summary>
internal static class NodeExtensions
{
    /// <summary>Whether this node does the tasks that one node does for the whole mesh: of the live members that reach its store, it has the lowest name.</summary>
    public static bool IsCaretaker(this INodeContext node)
    {
        var states = node.ClusterState;
        var store = states.Of(node.Self) is { } own ? SharedSettings.StoreSettingOf(own) : null;
        return !node.Membership.Members.Any(member => member.Status == MemberStatus.Alive && member.Id.CompareTo(node.Self) < 0 && MayHaveStore(states.Of(member.Id)));

        bool MayHaveStore(NodeStateView? state) => state is null || MemberVersion.IsAtMost05(state)
            || (state.Find(SharedSettings.Durable) is not null && SharedSettings.StoreSettingOf(state) == store && state.Find(ReservedKeys.CutOff) is null);
    }

    /// <summary>Whether the mesh may have a live node of version 0.3 or older.</summary>
    public static bool HasOlderNodes(this INodeContext node)
        => !node.Joined.IsCompleted || node.Membership.Members.Any(member => member.IsPresent && member.Id != node.Self && MemberVersion.IsAtMost03(node.ClusterState.Of(member.Id)));

    /// <summary>Returns the key-values of live and suspect members. Ignores those of earlier processes.</summary>
    public static IEnumerable<NodeStateView> LiveStates(this INodeContext node) => node.ClusterState.Where(node.Membership.IsLive);
}
