using Chirps.Channels.Queuing;
using Chirps.Engine.Membership;
using Chirps.Iggy.Embedded.Log;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Monitoring;

/// <summary>Warns of queued messages that another node has left in this node's data directory. Only that node sends them, and it may never start again.</summary>
internal sealed partial class OrphanedOutboxes : IAsyncDisposable
{
    /// <summary>Nodes that share a directory are usually started together, within this time.</summary>
    public static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(10);

    /// <summary>The pause between checks. A member that has been away for less may only be restarting.</summary>
    private static readonly TimeSpan _period = TimeSpan.FromMinutes(1);

    private readonly INodeContext _node;
    private readonly ILogger _log;
    private readonly GuardedLoop _loop;

    /// <summary>The missing nodes whose outboxes were read.</summary>
    private readonly HashSet<MemberId> _examined = [];

    public OrphanedOutboxes(INodeContext node, TimeProvider time, ILogger log)
    {
        (_node, _log) = (node, log);
        _loop = new GuardedLoop("Looking for the outboxes of other nodes", async stopping =>
        {
            for (var pause = FirstPause; ; pause = _period)
            {
                await Task.Delay(pause, time, stopping).ConfigureAwait(false);
                Check(time.GetUtcNow());
            }
        }, log, time);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private static ulong CountIn(string directory)
    {
        var log = new LogCheck(Path.Combine(directory, Outbox.LogFolder));
        return new OutboxCheckpoint(directory, log.NextOffset).Left.With([(0, log.StartOffset)]).CountOthersBefore(log.NextOffset);
    }

    private void Check(DateTimeOffset now)
    {
        var (data, members) = (_node.Options.Mesh.DataDirectory, _node.Membership);
        try
        {
            foreach (var other in NodeFile.Generation.NodesIn(data).Where(other => other != _node.Self))
            {
                if (members.TryGet(other, out var member) && (member.IsPresent || now - members.Since(member) < _period))
                {
                    _examined.Remove(other);
                }
                else if (_examined.Add(other))
                {
                    Examine(other, DataDirectory.FolderOf(data, "outbox", other));
                }
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            // The node checks its own directory, and 'chirps data check' the files of others.
        }
    }

    private void Examine(MemberId other, string directory)
    {
        // A node that holds its lock runs, perhaps in another mesh.
        if (Directory.Exists(directory) && CountIn(directory) is > 0 and var count && !NodeFileCheck.LocksAbove(directory).All(LockFile.IsHeld))
        {
            LogOrphaned(_log, Path.GetFullPath(directory), count, other.ToString());
        }
    }

    [LoggerMessage(
        3229,
        LogLevel.Warning,
        "The outbox in {Directory} has {Count} queued messages that no member sends. Start a process with this data directory, and set its Chirps:Mesh:NodeId to {Node}")]
    private static partial void LogOrphaned(ILogger logger, string directory, ulong count, string node);
}
