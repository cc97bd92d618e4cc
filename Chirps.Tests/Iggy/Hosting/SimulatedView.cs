using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Hosting.Core;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>What a process of a <see cref="HostWorld"/> publishes.</summary>
internal sealed record Published(HostCandidate Candidate, ServerUser Use, AnnouncedServer? Offer = null, SimulatedMove? Move = null, bool HasLeft = false);

/// <summary>The members and key-values as one process knows them.</summary>
internal sealed class SimulatedView(HostWorld world, MemberId self)
{
    private static readonly TimeSpan _deadAfter = TimeSpan.FromSeconds(3);

    private readonly Dictionary<MemberId, (Published State, MeshInstant At)> _known = [];
    private (Published State, MemberStatus Status)[] _members = [];

    public MeshHosting Others { get; private set; } = new([], []);

    public void Publish(Published own) => _known[self] = (own, world.Now);

    public void Hear(SimulatedView other)
    {
        foreach (var (member, news) in other._known)
        {
            if (member != self && (!_known.TryGetValue(member, out var known) || known.At <= news.At))
            {
                _known[member] = news;
            }
        }
    }

    /// <returns>Whether a member has changed.</returns>
    public bool Refresh()
    {
        (Published State, MemberStatus Status)[] members =
            [.. _known.Where(one => one.Key != self && world.Now - one.Value.At < HostWorld.ForgetAfter).Select(one => (one.Value.State, StatusOf(one.Value.State, one.Value.At)))];
        if (members.SequenceEqual(_members))
        {
            return false;
        }

        _members = members;
        var live = members.Where(static one => one.Status == MemberStatus.Alive).Select(static one => one.State).ToArray();
        Others = new MeshHosting([.. live.Select(static one => one.Offer).OfType<AnnouncedServer>()], [.. live.Select(static one => one.Use)])
        {
            Candidates = [.. live.Select(static one => one.Candidate)],
        };
        return true;
    }

    public KnownHost? Find(MemberId member) => member == self
        ? new KnownHost(MemberStatus.Alive, _known[self].State.Candidate.Disk)
        : _members.Where(one => one.State.Candidate.Member == member).Select(static one => (KnownHost?)new KnownHost(one.Status, one.State.Candidate.Disk)).FirstOrDefault();

    public Published? LiveStateOf(MemberId member) => Array.Find(_members, one => one.Status == MemberStatus.Alive && one.State.Candidate.Member == member).State;

    private MemberStatus StatusOf(Published state, MeshInstant heardAt) => state switch
    {
        { HasLeft: true } => MemberStatus.Left,
        _ when world.Now - heardAt >= _deadAfter => MemberStatus.Dead,
        _ => MemberStatus.Alive,
    };
}
