using Chirps.Consensus.Raft;
using Chirps.Engine.Membership;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Replication;

/// <summary>Receives the snapshots that peers send for one group.</summary>
internal sealed class SnapshotSink<TState>(RaftNode<TState> node, Replica<TState> replica) : IRaftSnapshotSink
    where TState : class, IReplicatedState<TState>, new()
{
    /// <summary>The received bytes are synced in steps of this size. A single sync at the end would delay the syncs of the log.</summary>
    private const int SyncBytes = 4 * 1024 * 1024;

    private DataFileStream? _file;
    private long _unsynced;

    public async ValueTask<long> BeginAsync(MemberId from, RaftSnapshotOffer offer, CancellationToken cancellationToken)
    {
        if (_file is not null)
        {
            await _file.DisposeAsync().ConfigureAwait(false);
            _file = null;
        }

        if (!TryRead(from, offer, out var voter, out var message))
        {
            return -1;
        }

        if (node.Status.Any(status => status.Group == replica.Group && status.Commit >= message.Index))
        {
            node.Decline(replica, voter, message);
            return -1;
        }

        _file = replica.Files.Receive(offer.Id);
        if (_file.Length > offer.Length)
        {
            _file.SetLength(0);
        }

        return _file.Length;
    }

    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        await _file!.WriteAsync(bytes, cancellationToken).ConfigureAwait(false);
        _unsynced += bytes.Length;
        if (_unsynced >= SyncBytes)
        {
            _file.File.SyncOrTruncate(0); // the next attempt continues at the end of the file
            _unsynced = 0;
        }
    }

    public async ValueTask<bool> CompleteAsync(MemberId from, RaftSnapshotOffer offer, CancellationToken cancellationToken)
    {
        await _file!.DisposeAsync().ConfigureAwait(false);
        _file = null;
        try
        {
            return TryRead(from, offer, out var voter, out var message)
                && replica.Files.Keep(offer.Id, message.Index) is { } state
                && await node.InstallAsync(replica, voter, message, state).ConfigureAwait(false);
        }
        catch (StateException failure)
        {
            node.PostStop(replica, failure);
            return false;
        }
    }

    private bool TryRead(MemberId from, RaftSnapshotOffer offer, out VoterId voter, out RaftMessage message)
    {
        message = null!;
        return node.Address.TryOpen(from, offer.Metadata, out voter, out var content) && RaftCodec.TryRead(content, out message) && message.Kind == MessageKind.Snapshot;
    }
}
