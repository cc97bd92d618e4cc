using System.Diagnostics.CodeAnalysis;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Sessions;

/// <summary>The node that takes the requests for the leader, until another one replaces it.</summary>
/// <param name="node">The node; the default value if there is none.</param>
/// <param name="forwards">Whether the node is a follower that forwards the requests.</param>
[SuppressMessage("Reliability", "CA1001", Justification = "A source without a timer has nothing to release.")]
internal sealed class LeaderRoute(MemberId node, bool forwards = false)
{
    private readonly CancellationTokenSource _replaced = new();

    public MemberId Node => node;

    public bool Forwards => forwards;

    /// <summary>Canceled when requests have to go elsewhere. Callbacks run on the thread that replaces the route, so they must not block.</summary>
    public CancellationToken Replaced => _replaced.Token;

    public void Replace() => _replaced.Cancel();
}
