using Chirps.Consensus.Voting;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Tests.Consensus;

/// <summary>What one process has heard from the members. No member passes anything on, so the views differ more than those of a real mesh.</summary>
internal sealed class SimulatedGossip(GroupWorld world)
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan _suspectAfter = TimeSpan.FromMilliseconds(800);
    private static readonly TimeSpan _deadAfter = TimeSpan.FromMilliseconds(1800);

    private readonly MeshInstant _startedAt = world.Now;
    private readonly Dictionary<MemberId, (News News, MeshInstant HeardAt, MeshInstant AliveSince)> _heard = [];
    private readonly Dictionary<(MemberId, Generation), (StopPhase Phase, MeshInstant BeganAt)> _stops = [];

    /// <returns>Whether the view of the member has changed.</returns>
    public bool Hear(News news)
    {
        var isKnown = _heard.TryGetValue(news.View.Self.Node, out var known);
        if (isKnown && known.News.Version >= news.Version)
        {
            return false;
        }

        var wasAlive = isKnown && known.News.Generation == news.Generation && world.Now - known.HeardAt < _suspectAfter;
        _heard[news.View.Self.Node] = (news, world.Now, wasAlive ? known.AliveSince : world.Now);
        return !isKnown || known.News.View != news.View;
    }

    /// <returns>Whether the notice is new.</returns>
    public bool Record(LeaveRequest notice)
    {
        var (phase, beganAt) = _stops.GetValueOrDefault((notice.Node, notice.Generation), (StopPhase.None, world.Now));
        if (notice.Phase > phase)
        {
            _stops[(notice.Node, notice.Generation)] = (notice.Phase, beganAt);
        }

        return notice.Phase > phase;
    }

    public MeshSnapshot Observe(VoterView own, Generation generation) => new(own.Self.Node, _heard.Values.Select(one =>
    {
        var (status, since) = (world.Now - one.HeardAt) switch
        {
            _ when one.News.HasLeft => (MemberStatus.Left, one.HeardAt),
            var silence when silence >= _deadAfter => (MemberStatus.Dead, one.HeardAt + _deadAfter),
            var silence when silence >= _suspectAfter => (MemberStatus.Suspect, one.HeardAt + _suspectAfter),
            _ => (MemberStatus.Alive, one.AliveSince),
        };
        return Member(one.News.View, one.News.Generation, status, since);
    }).Append(Member(own, generation, MemberStatus.Alive, _startedAt)));

    private Participant Member(VoterView view, Generation generation, MemberStatus status, MeshInstant since)
    {
        var (phase, beganAt) = _stops.GetValueOrDefault((view.Self.Node, generation), (StopPhase.None, world.Now));
        var member = world.Find(view.Self.Node);
        return new Participant(view.Self.Node, status, world.Now - since, view)
        {
            Stop = phase,
            StoppingFor = world.Now - beganAt,
            IsTemporary = member.IsTemporary,
            IsLasting = member is { IsTemporary: false, IsNew: false },
        };
    }

    public sealed record News(long Version, Generation Generation, VoterView View, bool HasLeft);
}
