using Chirps.Consensus.Raft;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Replication;

/// <content>Stores, sends and receives snapshots outside of the loop.</content>
public sealed partial class RaftNode<TState>
{
    /// <summary>How long a disposal waits for a snapshot, which the application's state writes.</summary>
    private const int SnapshotEndMilliseconds = 5000;

    private const int SnapshotRetryMilliseconds = 1000;

    /// <summary>Allows one snapshot to be stored at a time, because the log needs the disk first.</summary>
    private readonly SemaphoreSlim _snapshotting = new(1);

    /// <summary>Passes a complete and valid snapshot from a peer to the core, which decides whether it replaces the state.</summary>
    internal Task<bool> InstallAsync(Replica<TState> replica, VoterId from, RaftMessage message, TState state)
    {
        var taken = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var isPosted = Post(now =>
        {
            if (replica.Failure is not null)
            {
                taken.TrySetResult(false);
                return;
            }

            replica.Received = (message.Index, state);
            Touch(replica).Core.Receive(now, from, message);
            Settle(now, replica);
            taken.TrySetResult(replica.Received is null);
            replica.Received = null;
        });
        return isPosted ? taken.Task : Task.FromResult(false);
    }

    /// <summary>Declines a snapshot that this replica does not need. The core replies with what it has.</summary>
    internal void Decline(Replica<TState> replica, VoterId from, RaftMessage message) => Post(replica, now =>
    {
        if (message.Index <= replica.Core.Commit)
        {
            Touch(replica).Core.Receive(now, from, message);
        }
    });

    private void BeginSnapshot(Replica<TState> replica)
    {
        if (replica.IsSnapshotting || replica.Applied <= replica.Core.Snapshot.Index)
        {
            return;
        }

        var index = replica.Applied;
        var state = StateException.Wrap(nameof(replica.State.Copy), index, replica.State, static state => state.Copy());
        (replica.IsSnapshotting, replica.AppliedBytes, replica.SnapshotAt) = (true, 0, Now());
        _ = Task.Run(() => StoreSnapshotAsync(replica, index, state));
    }

    private async Task StoreSnapshotAsync(Replica<TState> replica, ulong index, TState state)
    {
        try
        {
            var stopping = _stopping.Token;
            await _snapshotting.WaitAsync(stopping).ConfigureAwait(false);
            try
            {
                while (!TryWriteSnapshot(replica, index, state))
                {
                    await Task.Delay(SnapshotRetryMilliseconds, stopping).ConfigureAwait(false);
                }
            }
            finally
            {
                _snapshotting.Release();
            }

            Post(replica, _ =>
            {
                replica.IsSnapshotting = false;
                Touch(replica).Core.Compact(index, _options.EntriesKept);
            });
        }
        catch (StateException failure)
        {
            PostStop(replica, failure);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or OutOfMemoryException)
        {
            Failed(exception);
        }
        catch (OperationCanceledException)
        {
            // The node is stopping. The log has all entries, so no snapshot is needed.
        }
    }

    private bool TryWriteSnapshot(Replica<TState> replica, ulong index, TState state)
    {
        try
        {
            replica.Files.Write(index, state);
            return true;
        }
        catch (Exception exception) when (Shortage.Explains(exception))
        {
            LogSnapshotDelayed(replica.Group, exception.Message);
            return false;
        }
    }

    private void BeginTransfer(Replica<TState> replica, Outbound outbound)
    {
        if (replica.Sending.Add(outbound.To))
        {
            _ = Task.Run(() => TransferAsync(replica, outbound));
        }
    }

    private async Task TransferAsync(Replica<TState> replica, Outbound outbound)
    {
        try
        {
            var writer = new FieldWriter();
            _address.Write(writer, outbound.To);
            RaftCodec.Write(writer, outbound.Message);
            var (id, content) = replica.Files.Open(outbound.Message.Index);
            await using (content)
            {
                var progress = new Forward(_ => Post(replica, now => replica.Core.SnapshotProgressed(now, outbound.To)));
                var offer = new RaftSnapshotOffer(id, content.Length, writer.Written);
                await replica.Transport.SendSnapshotAsync(outbound.To.Node, offer, content, progress, _stopping.Token).ConfigureAwait(false);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The file cannot be read, or was removed because a later snapshot replaced it.
            Post(replica, _ => Touch(replica).Core.SnapshotFailed(outbound.To));
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
        finally
        {
            Post(_ => replica.Sending.Remove(outbound.To));
        }
    }

    /// <summary>Removes the files of older snapshots after a later one is recorded in the log.</summary>
    private void RemoveSnapshots(Replica<TState> replica, ulong index)
    {
        try
        {
            replica.Files.RemoveAllBut(index);
        }
        catch (Exception exception) when (Shortage.Explains(exception))
        {
            // They are removed after the next snapshot.
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            Failed(exception);
        }
    }

    /// <summary>Reports progress synchronously. <c>System.Progress</c> would use another thread.</summary>
    private sealed class Forward(Action<long> report) : IProgress<long>
    {
        public void Report(long value) => report(value);
    }
}
