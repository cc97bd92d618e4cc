using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Clustering;

/// <summary>Finds silos in the membership table that no longer exist, based on the state of their nodes in the mesh.</summary>
/// <remarks>
/// After the loss of a whole cluster, its silos are still marked as active. Orleans lets a new silo join only when all active silos respond, and no silo is left that could vote the lost ones dead.
/// </remarks>
internal static class LostSilos
{
    /// <summary>How long a node must be missing before its silo counts as lost.</summary>
    private static readonly TimeSpan _missingTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Marks lost silos as dead.</summary>
    /// <returns>Whether any silo was marked.</returns>
    public static bool Mark(MembershipTableData table, MembershipView view, DateTimeOffset now)
    {
        var silos = table.Members.Where(static row => row.Item1.Status != SiloStatus.Dead).Select(row => (Entry: row.Item1, State: Find(SiloProcess.Parse(row.Item2), view, now))).ToArray();

        // While an active silo is running, Orleans itself decides about missing silos. A replaced silo is certainly gone, because its node is running in a newer process.
        var isVoting = Array.Exists(silos, static silo => silo.Entry.Status == SiloStatus.Active && silo.State == ProcessState.Present);
        var lost = silos.Where(silo => silo.State == ProcessState.Replaced || (silo.State == ProcessState.Missing && !isVoting)).ToArray();
        foreach (var (entry, _) in lost)
        {
            entry.Status = SiloStatus.Dead;
        }

        return lost.Length > 0;
    }

    private static ProcessState Find(SiloProcess? process, MembershipView view, DateTimeOffset now)
    {
        if (process is not { } known)
        {
            return ProcessState.Present;
        }

        var isMember = view.TryGet(known.Node, out var member);
        if (isMember && member.Generation > known.Generation)
        {
            return ProcessState.Replaced;
        }

        if (isMember && member.Status is MemberStatus.Alive or MemberStatus.Suspect)
        {
            return ProcessState.Present;
        }

        // The time of an unknown node counts from the start of this node, which may not have learned all members yet.
        var missingFor = now - view.Since(isMember ? member : view.Self);
        return missingFor < _missingTimeout ? ProcessState.Present : ProcessState.Missing;
    }

    private enum ProcessState
    {
        Present,
        Missing,
        Replaced,
    }
}
