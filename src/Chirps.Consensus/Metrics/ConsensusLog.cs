using Chirps.Consensus.Replication;
using Chirps.Engine.Membership;

namespace Chirps.Consensus;

/// <summary>The log events of voters and leases, in the category <c>Chirps.Consensus</c>.</summary>
internal sealed partial class ConsensusLog(ILogger logger)
{
    private readonly ILogger _logger = logger;

    public ILogger Logger => _logger;

    [LoggerMessage(6000, LogLevel.Information, "Founded the group of voters for leases and agreed values")]
    public partial void LogFounded();

    [LoggerMessage(6001, LogLevel.Information, "{Voter} {Change} the voters: {Answer}")]
    public partial void LogChanged(string voter, string change, AnswerKind answer);

    [LoggerMessage(6002, LogLevel.Warning, "Found two groups of voters, and left the group of this node. Its leases and values are lost. Its files were moved to {Directory}")]
    public partial void LogGaveUp(string directory);

    [LoggerMessage(6003, LogLevel.Warning, "{Node} continues as the only voter, as requested by an operator. Other members are added when they are available")]
    public partial void LogRecovered(string node);

    [LoggerMessage(6004, LogLevel.Error, "Changing the voters or answering a request failed. It will be retried")]
    public partial void LogFailed(Exception exception);

    [LoggerMessage(6020, LogLevel.Warning, "Leases and agreed values are not available: {Problem}")]
    public partial void LogUnavailable(string problem);

    [LoggerMessage(6021, LogLevel.Information, "Leases and agreed values are available")]
    public partial void LogAvailable();

    [LoggerMessage(6022, LogLevel.Warning, "{Node} founded a new group of voters without waiting for other nodes, as requested by an operator")]
    public partial void LogFoundedByOperator(string node);

    [LoggerMessage(6023, LogLevel.Warning, "This voter stops before the others were ready for it. It keeps its seat")]
    public partial void LogSeatKept();

    [LoggerMessage(6024, LogLevel.Information, "Leases and agreed values are not available yet: {Problem}")]
    public partial void LogNotYetAvailable(string problem);

    [LoggerMessage(6025, LogLevel.Warning,
        "The disk of this voter lacks changes that it has confirmed, as after a restore from a backup. Its files were moved to {Directory}, and it copies the data from the other voters")]
    public partial void LogDiskSetBack(string directory);

    [LoggerMessage(6026, LogLevel.Error, "The disk of {Directory} is full. This node uses the other voters, and votes again when it has room")]
    public partial void LogDiskFull(string directory);

    [LoggerMessage(6038, LogLevel.Information, "The disk of {Directory} has room again, so this voter starts from its files")]
    public partial void LogHasRoom(string directory);

    [LoggerMessage(
        6039,
        LogLevel.Warning,
        "This node stops as the only voter, because the other members have only temporary disks. Leases and the starts of silos pause until it returns. "
            + "To avoid that, run three lasting nodes, or start this one with --Chirps:Mesh:Disk=Temporary")]
    public partial void LogOnlyVoterStops();

    [LoggerMessage(6019, LogLevel.Warning, "This voter stopped for lack of memory, threads or file descriptors. It starts again from its files, without a restart of the process")]
    public partial void LogRestarting();

    [LoggerMessage(6027, LogLevel.Warning, "Lost the lease {Name} with fence {Fence}: {Why}")]
    public partial void LogLost(string name, long fence, string why);

    [LoggerMessage(6036, LogLevel.Information, "The node stops or leaves, so the holder of the lease {Name} with fence {Fence} is told to end its work")]
    public partial void LogEnding(string name, long fence);

    [LoggerMessage(6037, LogLevel.Warning, "The lease {Name} with fence {Fence} was not released within the time for the stop. The next holder waits until it has expired")]
    public partial void LogLeftToExpire(string name, long fence);

    [LoggerMessage(6112, LogLevel.Warning, "The work of the lease {Name} has lost it {Count} times in a row. This node waits for {Pause} before it asks for the lease again")]
    public partial void LogInterrupted(string name, int count, TimeSpan pause);

    [LoggerMessage(6111, LogLevel.Warning, "{Name} has {Own} shards on this node, and {Other} on another one. Only the nodes with {InForce} run shards, until all of them have stopped")]
    public partial void LogShardCountsDiffer(string name, int own, int other, int inForce);

    [LoggerMessage(6028, LogLevel.Information, "{Voter} gets no vote yet, because it did not copy the leases and values in time")]
    public partial void LogStalled(string voter);

    [LoggerMessage(6029, LogLevel.Error,
        "{Damage} This node does not vote, and keeps its files. It rejoins by itself if a majority of the other voters works. Otherwise run chirps leases recover, which can lose changes")]
    public partial void LogDamaged(string damage);

    [LoggerMessage(6030, LogLevel.Warning, "The other voters have the leases and values, so this node continues with an empty disk. Its damaged files were moved to {Directory}")]
    public partial void LogHealed(string directory);

    [LoggerMessage(6031, LogLevel.Warning, "{Path} is damaged. It holds no leases or values, and is written again")]
    public partial void LogFileReplaced(string path);

    [LoggerMessage(6032, LogLevel.Warning,
        "Continuing with the {Entries} entries that are readable in the damaged files. Any later changes of leases and values are lost. The files were moved to {Directory}")]
    public partial void LogSalvaged(ulong entries, string directory);

    [LoggerMessage(6033, LogLevel.Warning, "Another process has the name of this node, so this one does not vote. Stop the one that was started by mistake, once its outbox is empty")]
    public partial void LogSuperseded();

    [LoggerMessage(6034, LogLevel.Information, "Leases and agreed values depend on one node: {Advice}")]
    public partial void LogSingleVoter(string advice);

    [LoggerMessage(6035, LogLevel.Error, "The files in {Directory} cannot be read or written. This node uses the other voters, and does not vote until the process is restarted")]
    public partial void LogNotOpened(string directory, Exception exception);

    [LoggerMessage(6040, LogLevel.Information, "{Leader} leads the voters in term {Term}")]
    public partial void LogLeader(MemberId leader, ulong term);

    [LoggerMessage(6041, LogLevel.Information, "{Former} has stopped leading the voters, or is silent. This node knows no leader in term {Term}")]
    public partial void LogLeaderLost(MemberId former, ulong term);
}
