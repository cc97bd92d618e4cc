using Chirps.Consensus.Raft;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Consensus.Voting;

/// <summary>Advises a developer who has run several instances in one folder, and now starts too few of them.</summary>
internal static class SharedFolderHint
{
    /// <summary>Returns whether a majority is missing only because voters that have their files in this node's folder do not run.</summary>
    public static bool Applies(string dataDirectory, IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        return voters.Count > 0 && !mesh.HasMajority(voters) && voters.Where(voter => !mesh.IsRunning(voter)).All(voter => IsStoppedNeighbor(voter.Node));

        bool IsStoppedNeighbor(MemberId node)
            => mesh.Find(node) is not { IsAlive: true } && Directory.Exists(DataDirectory.FolderOf(dataDirectory, VoterDisk.Kind, node));
    }

    /// <returns>A sentence to append to the problem; empty unless it <see cref="Applies"/>. Only the default folder may be taken for one of development.</returns>
    public static string For(string dataDirectory, IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        if (!Applies(dataDirectory, voters, mesh))
        {
            return "";
        }

        return Path.GetFileName(dataDirectory) == new NodeOptions().DataDirectory
            ? $". They ran from this folder. In development, start them too, or stop all instances and delete {Path.GetFullPath(dataDirectory)}, which removes all their data"
            : ". They ran from this folder: start them too";
    }
}
