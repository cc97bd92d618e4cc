using Chirps.Consensus.Raft;

namespace Chirps.Consensus.Replication;

/// <content>Stops a replica whose state has thrown, while the other groups continue.</content>
public sealed partial class RaftNode<TState>
{
    private volatile Exception? _stateFailure;

    /// <summary>Whether the node or a replica has stopped for lack of memory, threads or file descriptors. Its files are then intact.</summary>
    internal bool HasStoppedInShortage => Shortage.Explains(Failure.IsCompleted ? Failure.Result : _stateFailure);

    /// <summary>Whether the node has stopped because its disk was full. Its files then have all that it has confirmed.</summary>
    internal bool HasStoppedOnFullDisk => Failure.IsCompleted && (DiskSpace.IsFull(Failure.Result) || DiskSpace.IsFull(Failure.Result.GetBaseException()));

    /// <summary>Stops a replica. Thread-safe.</summary>
    internal void PostStop(Replica<TState> replica, StateException failure) => Post(replica, _ => Stop(replica, failure));

    /// <summary>Stops a replica until the node is created again. It cannot skip the entry: its state may be half changed, and the other replicas may have applied it.</summary>
    private void Stop(Replica<TState> replica, StateException failure)
    {
        (replica.Failure, _stateFailure) = (failure.Message, failure);
        replica.Transport.Dispose();
        Persist(replica); // so that the disk matches the core, which no longer changes
        _metrics?.ReplicaStopped();
        LogReplicaStopped(replica.Group, failure.Member, failure.Index, failure.InnerException);
        _publishAt = default;
        Abandon(replica);
    }

    /// <summary>Copies the entries of a stopped replica to the newest file of the log. It stores no snapshots, so it would keep all later files while the other groups fill the disk.</summary>
    private void ReleaseOldFiles(Replica<TState> replica)
    {
        // The copy itself can fill a file, so two files must not cause another copy.
        if (!replica.IsCopyingEntries && BlocksLog(replica) && _log.Segments > 2)
        {
            replica.IsCopyingEntries = true;
            _log.Post(replica.Group, new PersistRequest { Entries = replica.Core.EntriesAfterSnapshot(), HasAllEntries = true });
        }
    }
}
