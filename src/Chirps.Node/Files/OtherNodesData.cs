using System.Globalization;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Warns of data that another node has left in the data directory, as after a mix-up of volumes. It cannot refuse, because nodes may share a directory.</summary>
internal sealed partial class OtherNodesData(string directory, MemberId self, ILogger logger)
{
    private static readonly string[] _kinds = ["iggy", "outbox", "consensus"];

    // The last generation of each other node that was examined.
    private Dictionary<MemberId, Generation>? _examined;

    /// <summary>Returns the nodes with a configured name that have messages or leases in a directory. An automatic name moves with its directory.</summary>
    public static MemberId[] OwnersIn(string directory)
        => [.. NodeFile.Generation.NodesIn(directory).Where(node => File.Exists(NodeClaim.PathOf(directory, node)) && HasData(directory, node))];

    /// <summary>Warns if a node is new to a directory whose other nodes are all stopped. Called before its generation is stored.</summary>
    public static void CheckStart(string directory, MemberId self, ILogger logger)
    {
        var others = File.Exists(NodeFile.Generation.PathOf(directory, self)) ? [] : OwnersIn(directory);
        if (others.Length > 0 && !others.Any(other => RunsIn(directory, other)))
        {
            LogUnused(logger, Path.GetFullPath(directory), string.Join(", ", others), $"{self} has never run with this directory, and starts without data");
        }
    }

    /// <summary>Warns once for each process that runs elsewhere, although its node has data here.</summary>
    public void Check(MembershipView view)
    {
        _examined ??= OwnersIn(directory).Where(node => node != self).ToDictionary(static node => node, static _ => default(Generation));
        foreach (var (node, examined) in _examined.ToArray())
        {
            if (!view.TryGet(node, out var member) || member.Status != MemberStatus.Alive || member.Generation == examined)
            {
                continue;
            }

            _examined[node] = member.Generation;
            _ = ulong.TryParse(NodeFile.Generation.Read(directory, node).Text.Split(' ')[0], CultureInfo.InvariantCulture, out var stored);
            if (stored < member.Generation.Value && HasData(directory, node) && !RunsIn(directory, node))
            {
                LogUnused(logger, Path.GetFullPath(directory), node.ToString(), $"{node} runs at {member.Address} with another directory");
            }
        }
    }

    private static bool HasData(string directory, MemberId node) => _kinds.Any(kind => Directory.Exists(DataDirectory.FolderOf(directory, kind, node)));

    private static bool RunsIn(string directory, MemberId node) => LockFile.IsHeld(NodeClaim.PathOf(directory, node));

    [LoggerMessage(2062, LogLevel.Warning, "{Directory} has the data of {Nodes}, which no process uses: {Why}. Check whether volumes or names are mixed up")]
    private static partial void LogUnused(ILogger logger, string directory, string nodes, string why);
}
