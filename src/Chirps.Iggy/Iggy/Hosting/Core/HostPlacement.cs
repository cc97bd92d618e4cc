using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Iggy.Hosting.Core;

/// <summary>How a store has come to this process.</summary>
internal enum StoreOrigin
{
    /// <summary>It was on the disk at the start, or an operator has let the node take over.</summary>
    Own,

    /// <summary>Chirps has chosen this node.</summary>
    Placed,

    /// <summary>An operator has moved it here. It stays until the node stops.</summary>
    Pinned,
}

/// <summary>Decides on which member the store is created, and where it moves without an operator. Does no I/O.</summary>
internal sealed class HostPlacement
{
    /// <summary>The pause before another move to a member that has not taken the store. Each attempt may copy all files.</summary>
    private static readonly TimeSpan _movePause = TimeSpan.FromMinutes(1);

    private readonly Dictionary<MemberId, MeshInstant> _askedAt = [];

    /// <summary>Returns whether this node creates the store if the mesh has none.</summary>
    /// <remarks>
    /// The seeds choose one node. If its disk is temporary, a qualified member acts in its place. No member acts for a node that it does not see, because that node may be down with the store.
    /// </remarks>
    public static bool Creates(HostCandidate self, MeshHosting others)
    {
        HostCandidate[] all = [self, .. others.Candidates];

        // A node of 0.5 leaves the store to any lasting member. Unless all follow its rule, each could wait for another.
        var comparesStandings = Array.TrueForAll(all, static one => one.HasCurrentRules);
        var lasting = all.Where(one => one is { Disk: DiskKind.Lasting, IsStopping: false } && (one.Standing == Standing.Qualified || one.IsFirst || !comparesStandings)).ToArray();
        if (self.IsFirst)
        {
            return self.Disk == DiskKind.Lasting || lasting.Length == 0;
        }

        var isDelegated = all.Any(static one => one is { IsFirst: true, Disk: DiskKind.Temporary }) && !lasting.Any(static one => one.IsFirst);
        return isDelegated && lasting.MinBy(static one => one.Member) == self;
    }

    /// <summary>Returns the members to which a host should move its store now, best first.</summary>
    public static IEnumerable<MemberId> Targets(HostCandidate host, StoreOrigin origin, MeshHosting others)
    {
        var isTemporary = host.Disk == DiskKind.Temporary;
        var handsBack = origin == StoreOrigin.Placed && host.Standing != Standing.Qualified;
        var moves = host.IsStopping ? isTemporary || handsBack : isTemporary && origin != StoreOrigin.Pinned;

        // A rollout replaces the old processes, so the store moves only once if the youngest takes it.
        return others.Candidates.Where(one => moves && !one.IsStopping && (host.IsStopping || one.Standing == Standing.Qualified))
            .OrderByDescending(static one => one.Standing)
            .ThenBy(static one => one.Disk == DiskKind.Temporary)
            .ThenByDescending(static one => one.Disk == DiskKind.Temporary ? one.Generation : 0)
            .ThenBy(static one => one.Member)
            .Select(static one => one.Member);
    }

    /// <summary>Whether a host on a lasting disk stops while other members stay, none of which has such a disk.</summary>
    public static bool Abandons(HostCandidate host, MeshHosting others)
    {
        var staying = others.Candidates.Where(static one => !one.IsStopping).ToArray();
        return host.Disk == DiskKind.Lasting && staying.Length > 0 && Array.TrueForAll(staying, static one => one.Disk == DiskKind.Temporary);
    }

    /// <summary>Returns the member to ask now; the default value for none. The targets are tried in turn.</summary>
    public MemberId Ask(HostSituation situation, StoreOrigin origin)
    {
        var targets = Targets(situation.Self, origin, situation.Others).ToArray();
        foreach (var gone in _askedAt.Keys.Except(targets).ToArray())
        {
            _askedAt.Remove(gone);
        }

        var pause = situation.Self.IsStopping ? HostCore.ShortPause : _movePause;
        var due = targets.Where(member => !_askedAt.TryGetValue(member, out var asked) || situation.Now - asked >= pause).OrderBy(member => _askedAt.GetValueOrDefault(member));

        // Between two servers, the election decides.
        var target = due.FirstOrDefault(member => situation.Find(member)?.Status == MemberStatus.Alive && !situation.Others.HasServerOn(member));
        if (!target.IsDefault)
        {
            _askedAt[target] = situation.Now;
        }

        return target;
    }

    /// <inheritdoc cref="HostStep.Wait.IsStranded"/>
    public bool IsStranded(HostSituation situation, StoreOrigin origin)
        => situation.Self.Disk == DiskKind.Temporary && Targets(situation.Self, origin, situation.Others).All(_askedAt.ContainsKey);
}
