using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>The steps in which a group is founded, by the rules of <see cref="FoundingPlan"/>: store a claim, send it, and start the group if the claim still holds.</summary>
internal sealed class Founding(TimeSpan sessionTimeout, Func<Electorate> findElectorate)
{
    private volatile string? _waiting;

    /// <summary>What this node waits for until a group is founded; <see langword="null"/> if it does not wait for other nodes. Thread-safe.</summary>
    public string? Waiting => _waiting;

    /// <inheritdoc cref="VoterView.Founder" />
    public MemberId Awaited { get; private set; }

    /// <summary>Answers the claim of another node.</summary>
    public static Step AnswerClaim(Situation situation, GroupRecord claim)
    {
        if (!FoundingPlan.Accepts(claim, situation.Mesh))
        {
            return new Step.Done(Reply: DeclinedReply.Refused);
        }

        // A late claim must not replace the voters of the group that it has founded.
        var isLate = situation.Remembered is { } known && known.Origin == claim.Origin && known != claim;
        return new Step.Done(Reply: new AcceptedReply()) { Effect = isLate ? null : new Effect.Remember(claim) };
    }

    /// <returns>The first step; <see langword="null"/> if a group exists, or none is needed.</returns>
    public Step? TryBegin(Situation situation)
    {
        var mesh = situation.Mesh;
        Awaited = default;

        // Other members that have stored the claim of this node wait for it.
        var isWanted = situation.IsWanted || mesh.Group?.IsClaimOf(mesh.Own.Self) == true || mesh.Members.Any(static member => member is { IsAlive: true, View.IsWanted: true });
        if (!isWanted || situation.HasReplica || situation.IsStopping || !situation.CanVote || !FoundingPlan.HasNoGroup(mesh))
        {
            _waiting = null;
            return null;
        }

        var electorate = findElectorate();
        if (mesh.TimeUntilLeasesEnd(sessionTimeout) > TimeSpan.Zero)
        {
            return new Step.Done(Step.ShortPause);
        }

        if (FoundingPlan.WaitBeforeClaim(mesh, electorate) is { } waiting)
        {
            (_waiting, Awaited) = (waiting, FoundingPlan.Awaited(mesh, electorate));
            return new Step.Done(Step.ShortPause * 2);
        }

        return Claim(GroupRecord.Claim(FoundingPlan.NewOrigin(mesh, situation.TimeOfDay, situation.Chance), mesh.Own.Self), mesh, electorate);
    }

    private Step.Ask Claim(GroupRecord claim, MeshSnapshot mesh, Electorate electorate)
    {
        var members = mesh.Members.Where(member => member != mesh.Self && member is { IsAlive: true, View: not null }).ToArray();
        return new Step.Ask([.. members.Select(member => (member.Node, RequestFor(member)))], Step.RequestTimeout, Complete) { Effect = new Effect.Remember(claim) };

        VoterRequest RequestFor(Participant member) => member.View!.IsLegacy ? new IsBlankRequest() : new ClaimRequest(claim);

        Step Complete(Situation later, Reply[] replies)
        {
            var answers = members.Zip(replies).Where(static one => one.Second is not NoReply).ToDictionary(static one => one.First.Node, static one => one.Second is AcceptedReply);
            _waiting = FoundingPlan.WaitAfterClaim(mesh, electorate, answers);
            if (_waiting is not null)
            {
                return new Step.Done(Step.LongPause);
            }

            // Meanwhile, this node may have accepted a higher claim, or learned of a group.
            var holds = later.CanVote && later.Mesh.Group == claim && FoundingPlan.HasNoGroup(later.Mesh);
            return new Step.Done(Step.ShortPause) { Effect = holds ? new Effect.Found(claim.Origin, IsCommanded: false) : null };
        }
    }
}
