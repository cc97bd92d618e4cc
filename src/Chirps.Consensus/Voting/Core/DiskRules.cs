using Chirps.Consensus.Raft;

namespace Chirps.Consensus.Voting;

/// <summary>What the disks of the members mean for the voters. A member whose disk is unknown is neither preferred nor avoided.</summary>
internal static class DiskRules
{
    public static bool IsLasting(VoterId voter, MeshSnapshot mesh) => mesh.Find(voter.Node) is { IsLasting: true };

    public static bool IsTemporary(VoterId voter, MeshSnapshot mesh) => mesh.Find(voter.Node) is { IsTemporary: true };

    /// <summary>Whether the voters include a lasting one, and the temporary ones are no majority. Every confirmed write is then on a disk that is not temporary.</summary>
    public static bool AreAnchored(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
        => voters.Any(voter => IsLasting(voter, mesh)) && voters.Count(voter => IsTemporary(voter, mesh)) <= voters.Count / 2;

    /// <summary>Whether this node stops as the only voter, and leaves members behind that are all temporary.</summary>
    public static bool Abandons(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        var staying = mesh.Members.Where(member => member != mesh.Self && member is { MayRunService: true, Stop: StopPhase.None }).ToArray();
        return voters is [var only] && only == mesh.Own.Self && mesh.Self.IsLasting && staying.Length > 0 && Array.TrueForAll(staying, static member => member.IsTemporary);
    }

    /// <summary>Returns what an operator should know about a group that works; <see langword="null"/> if the disks do not limit it.</summary>
    public static string? Advise(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        var others = mesh.Members.Where(member => member.MayRunService && !voters.Any(voter => voter.Node == member.Node)).ToArray();
        return voters is [var only] && IsLasting(only, mesh) && others.Length > 0 && Array.TrueForAll(others, static member => member.IsTemporary)
            ? $"{only.Node} is the only voter, because only its disk lasts. Leases and the starts of silos pause while it is down. Run three nodes with lasting disks"
            : null;
    }
}
