using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Iggy.Backend;

/// <summary>Decides on which member the store is created, and where it moves without an operator. Does no I/O.</summary>
/// <remarks><see cref="HostVacancy"/> decides when the mesh needs a store, and <see cref="HostElection"/> which of two remains.</remarks>
internal static class HostPlacement
{
    /// <summary>Returns whether this node creates the store if the mesh has none.</summary>
    /// <remarks>
    /// The seeds choose one node. If its disk is temporary, a lasting member acts in its place. No member acts for a node that it does not see, because that node may be down with the store.
    /// </remarks>
    public static bool Creates(HostCandidate self, MeshHosting others)
    {
        HostCandidate[] all = [self, .. others.Candidates];
        var lasting = all.Where(static one => one is { Disk: DiskKind.Lasting, IsStopping: false }).ToArray();
        if (self.IsFirst)
        {
            return self.Disk == DiskKind.Lasting || lasting.Length == 0;
        }

        var isDelegated = all.Any(static one => one is { IsFirst: true, Disk: DiskKind.Temporary }) && !lasting.Any(static one => one.IsFirst);
        return isDelegated && lasting.MinBy(static one => one.Member) == self;
    }

    /// <summary>Returns the members to which a host should move its store now, best first.</summary>
    /// <param name="host">The host.</param>
    /// <param name="isPinned">Whether an operator has moved the store to it. The store then stays until the host stops.</param>
    /// <param name="others">The other members.</param>
    public static IEnumerable<MemberId> Targets(HostCandidate host, bool isPinned, MeshHosting others)
    {
        if (host.Disk == DiskKind.Lasting || (isPinned && !host.IsStopping))
        {
            return [];
        }

        var staying = others.Candidates.Where(static one => !one.IsStopping).OrderBy(static one => one.Member).ToArray();
        var lasting = staying.Where(static one => one.Disk == DiskKind.Lasting);

        // A rollout replaces the old processes, so the store moves only once if the youngest takes it.
        var temporary = staying.Where(one => host.IsStopping && one.Disk == DiskKind.Temporary).OrderByDescending(static one => one.Generation);
        return lasting.Concat(temporary).Select(static one => one.Member);
    }
}
