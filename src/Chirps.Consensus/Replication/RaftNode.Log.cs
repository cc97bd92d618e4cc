using Chirps.Consensus.Raft;

namespace Chirps.Consensus.Replication;

/// <content>Log messages.</content>
public sealed partial class RaftNode<TState>
{
    [LoggerMessage(6011, LogLevel.Critical, "The disk failed, or an unexpected error occurred. This replica stops until the process is restarted, or a voter's full disk has room again")]
    private partial void LogDiskFailed(Exception exception);

    [LoggerMessage(6012, LogLevel.Warning, "Removed {Bytes} bytes from the end of the log in {Directory}. They follow the last write that is known to be complete")]
    private partial void LogTorn(long bytes, string directory);

    [LoggerMessage(6013, LogLevel.Error,
        "Group {Group}: a message of {Bytes} bytes exceeds the limit of the mesh, so {Peer} falls behind. Set Chirps:Limits:ControlBytes at least as high as when the entry was created")]
    private partial void LogTooLarge(ulong group, VoterId peer, int bytes);

    [LoggerMessage(6014, LogLevel.Critical, "Group {Group}: {Member} of the replicated state threw at entry {Index}. This replica has stopped; other groups continue")]
    private partial void LogReplicaStopped(ulong group, string member, ulong index, Exception? exception);

    [LoggerMessage(6018, LogLevel.Warning, "Group {Group}: a snapshot waits for memory or file descriptors, and the replica continues: {Reason}")]
    private partial void LogSnapshotDelayed(ulong group, string reason);
}
