using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>All decisions of one process about the group and its voters. Pure: each takes a <see cref="Situation"/> and returns a <see cref="Step"/>. Not thread-safe.</summary>
/// <remarks>
/// Before each step, and after its effect: apply <see cref="Recovery.Repair"/> until it returns nothing, store <see cref="MeshSnapshot.ToRemember"/>,
/// and publish <see cref="ToPublish"/>.
/// </remarks>
/// <param name="named">The voters from the configuration; empty to choose them from the members.</param>
/// <param name="replaceAfter">How long a voter can be unavailable before another member replaces it.</param>
/// <param name="sessionTimeout">How long after its last renewal a holder has certainly noticed that its leases have expired.</param>
/// <param name="seeds">Returns the seeds. Called only while a group is needed, because it may start to look up their names.</param>
internal sealed class VoterCore(IReadOnlyList<MemberId> named, TimeSpan replaceAfter, TimeSpan sessionTimeout, Func<Electorate> seeds)
{
    private readonly Seats _seats = new(new VoterPlan(named, replaceAfter));

    public Founding Founding { get; } = new(sessionTimeout, () => named.Count > 0 ? Electorate.OfNamed(named) : seeds());

    public Handover Handover { get; } = new();

    public Recovery Recovery { get; } = new(sessionTimeout);

    /// <summary>Returns what this node publishes. It names only voters that it has stored.</summary>
    public VoterView ToPublish(Situation situation) => VoterView.Of(situation.Mesh.Own.Self, situation.Mesh.Own.Stored, situation.Remembered) with
    {
        IsWanted = situation.IsWanted && FoundingPlan.HasNoGroup(situation.Mesh),
        Fault = situation.Mesh.Own.Fault,
        Founder = Founding.Awaited,
    };

    /// <summary>Begins what the node does by itself, again and again. If a group exists, its leader asks the node to join when it is needed.</summary>
    public Step Steer(Situation situation) => Healing.TryBegin(situation) ?? Founding.TryBegin(situation) ?? situation.Replica switch
    {
        { IsLeader: true } => _seats.Steer(situation),

        // Clients find a new voter only when it is published.
        { Leader.IsDefault: false } follower when situation.Mesh.Group?.Voters.SequenceEqual(follower.Voters) != true => new Step.Done(Step.ShortPause),
        _ => new Step.Done(Step.LongPause),
    };

    /// <summary>Answers a request that can change something. Before a <see cref="LeaveRequest"/>, record the stop, and let a majority confirm that this node leads.</summary>
    public Step Answer(Situation situation, GroupRequest request) => request switch
    {
        ClaimRequest claim => Founding.AnswerClaim(situation, claim.Claim),
        JoinRequest join => Handover.AnswerJoin(situation, join.Origin),
        LeaveRequest leave => new Step.Done(Reply: _seats.Release(situation, leave.Node)),
        _ => new Step.Done(Reply: DeclinedReply.Refused),
    };
}
