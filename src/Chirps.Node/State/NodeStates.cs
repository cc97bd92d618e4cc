using Chirps.Engine.Membership;
using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>Finds key-values in <see cref="IMeshNode.ClusterState"/>.</summary>
internal static class NodeStates
{
    /// <returns>The key-values of a member; <see langword="null"/> if it has none.</returns>
    public static NodeStateView? Of(this IReadOnlyList<NodeStateView> states, MemberId owner) => states.FirstOrDefault(state => state.Owner == owner);
}
