using Chirps.Consensus.Raft;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Consensus.Voting;

/// <summary>Advises a developer who has run several instances in the default folder, and now starts too few of them.</summary>
internal static class SharedFolderHint
{
    /// <returns>A sentence to append to the problem; empty unless the missing voters have their files in this node's default folder.</returns>
    public static string For(string dataDirectory, IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        var missing = voters.Where(voter => !mesh.IsRunning(voter)).Select(static voter => voter.Node).ToArray();
        var isDefault = Path.GetFileName(dataDirectory) == new NodeOptions().DataDirectory;
        return isDefault && !mesh.HasMajority(voters) && Array.TrueForAll(missing, IsStoppedNeighbor)
            ? $". They ran from this folder. In development, start them too, or stop all instances and delete {Path.GetFullPath(dataDirectory)}, which removes all their data"
            : "";

        bool IsStoppedNeighbor(MemberId node)
            => mesh.Find(node) is not { IsAlive: true } && Directory.Exists(DataDirectory.FolderOf(dataDirectory, VoterDisk.Kind, node));
    }
}
