using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;

namespace Chirps.Node;

/// <content>Which members cannot read the headers of messages.</content>
public sealed partial class MeshNode
{
    /// <summary>Returns whether a member is known to run a version without headers. Also answers for a member that is offline or not connected.</summary>
    /// <param name="target">The member; <see langword="null"/> for any member that is alive or suspect.</param>
    internal bool CannotReadHeaders(MemberId? target)
    {
        var view = Membership;
        if (target is not { } id)
        {
            return view.Members.Any(member => member.IsPresent && CannotReadHeaders(member));
        }

        return view.TryGet(id, out var found) && CannotReadHeaders(found);
    }

    private bool CannotReadHeaders(Member member)
    {
        if (member.Id == _claim.Self)
        {
            return false;
        }

        if (((INodeContext)this).FeaturesOf(member) is { } features)
        {
            return (features & PeerFeatures.Headers) == 0;
        }

        // A member without this key may be of any version: its key-values may still be on the way.
        var state = ClusterState.Of(member.Id);
        return state?.Generation == member.Generation && state.Find(Requests.NodeRequests.KeyPrefix) is not null && MemberVersion.IsAtMost03(state);
    }
}
