using Chirps.Engine.Membership;

namespace Chirps.Node.Raft;

/// <summary>The lane of a message.</summary>
public enum RaftMessageClass : byte
{
    /// <summary>Entries, votes and heartbeats. Sent on the urgent lane, before all other messages.</summary>
    Consensus,

    /// <summary>Large messages that are not urgent, for example for state transfer. Sent on the bulk lane.</summary>
    Bulk,
}

/// <summary>Whether a message was accepted for sending.</summary>
public enum RaftSend : byte
{
    /// <summary>The message is sent with the next write to the peer.</summary>
    Taken,

    /// <summary>The queue for the peer is full (<see cref="RaftOptions.PeerQueueBytes"/>).</summary>
    QueueFull,

    /// <summary>The message is too long.</summary>
    TooLarge,

    /// <summary>The group or the node was closed.</summary>
    Closed,
}

/// <summary>The outcome of a request.</summary>
public enum RaftOutcome : byte
{
    /// <summary>The peer has answered.</summary>
    Answered,

    /// <summary>No answer arrived before the deadline. The request may or may not have been handled.</summary>
    DeadlinePassed,

    /// <summary>The group is not open on the peer.</summary>
    NoGroup,

    /// <summary>The request was certainly not sent: a limit was reached, the group was closed, or the peer is known to be unavailable.</summary>
    NotSent,

    /// <summary>This node's transport was closed before an answer arrived. The request may or may not have been handled.</summary>
    Closed,
}

/// <summary>The answer to a request.</summary>
/// <param name="Outcome">Whether the peer has answered, or the reason why it has not.</param>
/// <param name="Message">The answer; empty without one.</param>
public readonly record struct RaftAnswer(RaftOutcome Outcome, ReadOnlyMemory<byte> Message = default);

/// <summary>A received message.</summary>
/// <param name="From">The sender, proven by its certificate.</param>
/// <param name="Message">The message. It never changes, and may be kept.</param>
/// <param name="Class">The lane of the message.</param>
/// <param name="Correlation">The number of the request; 0 if the sender does not wait for an answer.</param>
public readonly record struct RaftDelivery(MemberId From, ReadOnlyMemory<byte> Message, RaftMessageClass Class, ulong Correlation)
{
    /// <summary>Whether the sender waits for an answer.</summary>
    public bool WantsAnswer => Correlation != 0;
}

/// <summary>The description of a snapshot, sent before its bytes.</summary>
/// <param name="Id">Identifies the content. Offers with the same id are attempts to send the same bytes.</param>
/// <param name="Length">The number of bytes.</param>
/// <param name="Metadata">Data for the receiver's group, for example index and term. At most 64 KiB.</param>
public sealed record RaftSnapshotOffer(Guid Id, long Length, ReadOnlyMemory<byte> Metadata);

/// <summary>The outcome of the transfer of a snapshot.</summary>
public enum RaftTransfer : byte
{
    /// <summary>The receiver has the complete snapshot and has accepted it.</summary>
    Complete,

    /// <summary>The receiver has refused the snapshot.</summary>
    Refused,

    /// <summary>The receiver could not be reached, or made no progress. Another attempt continues where this one stopped.</summary>
    Interrupted,
}

/// <summary>How this node receives messages of one group.</summary>
public sealed class RaftGroupOptions
{
    /// <summary>Called when a message arrives in an empty queue. Read until the queue is empty. Runs on a thread of the transport, so it must not block.</summary>
    /// <value><see langword="null"/> to wait with <see cref="IRaftGroup.WaitToReceiveAsync"/> instead.</value>
    public Action<IRaftGroup>? Arrived { get; init; }

    /// <summary>Receives the snapshots that peers send.</summary>
    /// <value><see langword="null"/> to refuse snapshots.</value>
    public IRaftSnapshotSink? Snapshots { get; init; }
}

/// <summary>Receives snapshots, one after the other. Its methods are never called concurrently. A slow call delays only snapshots of the same group.</summary>
public interface IRaftSnapshotSink
{
    /// <summary>Starts receiving a snapshot that a peer offers. An incomplete previous one is abandoned, unless it has the same id.</summary>
    /// <returns>The number of bytes that are already present, counted from the start; negative to refuse the snapshot.</returns>
    ValueTask<long> BeginAsync(MemberId from, RaftSnapshotOffer offer, CancellationToken cancellationToken);

    /// <summary>Writes the next bytes, which are in order and verified. An exception ends the transfer.</summary>
    ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken);

    /// <summary>Completes a snapshot after all bytes were written.</summary>
    /// <returns>Whether the snapshot is valid. If not, it is refused.</returns>
    ValueTask<bool> CompleteAsync(MemberId from, RaftSnapshotOffer offer, CancellationToken cancellationToken);
}

/// <summary>A change in the membership status of a peer.</summary>
/// <param name="Peer">The peer.</param>
/// <param name="IsUp">Whether the peer is considered alive, possibly after a restart. If not, it is considered dead or has left.</param>
public readonly record struct RaftPeerHint(MemberId Peer, bool IsUp);
