using Chirps.Engine.Membership;

namespace Chirps.Node.Raft;

/// <summary>A consensus group on this node. Sends messages, and queues received ones in a bounded queue. Thread-safe, with one reader at a time.</summary>
public interface IRaftGroup : IDisposable
{
    /// <summary>The number of the group.</summary>
    ulong Id { get; }

    /// <summary>Sends a message without waiting. Its delivery is not confirmed.</summary>
    /// <param name="peer">The peer; this node itself is allowed.</param>
    /// <param name="message">The message. It is copied.</param>
    /// <param name="messageClass">The lane of the message.</param>
    /// <returns>Whether the message was accepted for sending. If not, it certainly does not arrive.</returns>
    /// <exception cref="ArgumentException">The peer's id is empty.</exception>
    RaftSend Send(MemberId peer, ReadOnlySpan<byte> message, RaftMessageClass messageClass = RaftMessageClass.Consensus);

    /// <summary>Sends a message and waits for the answer that the peer's group gives with <see cref="Answer"/>.</summary>
    /// <param name="peer">The peer; this node itself is allowed.</param>
    /// <param name="message">The request. It is copied.</param>
    /// <param name="deadline">How long to wait for the answer.</param>
    /// <param name="messageClass">The lane of the request and the answer.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The answer, or the reason why there is none. Without an answer, the request may or may not have been handled.</returns>
    /// <exception cref="ArgumentException">The peer's id is empty, or the deadline is negative or longer than 24 days; nothing was sent.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    ValueTask<RaftAnswer> RequestAsync(
        MemberId peer, ReadOnlyMemory<byte> message, TimeSpan deadline, RaftMessageClass messageClass = RaftMessageClass.Consensus, CancellationToken cancellationToken = default);

    /// <summary>Answers a received message that <see cref="RaftDelivery.WantsAnswer"/>.</summary>
    /// <returns>Whether the answer was accepted for sending.</returns>
    /// <exception cref="ArgumentException">The sender does not wait for an answer.</exception>
    RaftSend Answer(in RaftDelivery request, ReadOnlySpan<byte> answer);

    /// <summary>Reads the next received message.</summary>
    /// <returns><see langword="false"/> if the queue is empty.</returns>
    bool TryReceive(out RaftDelivery delivery);

    /// <summary>Waits for a received message.</summary>
    /// <returns><see langword="false"/> if the group is closed and its queue is empty.</returns>
    ValueTask<bool> WaitToReceiveAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a snapshot on the bulk lane in chunks with checksums, at a rate of at most <see cref="RaftOptions.SnapshotBytesPerSecond"/>. An interrupted transfer continues where it stopped.
    /// </summary>
    /// <param name="peer">The peer.</param>
    /// <param name="offer">The description of the snapshot.</param>
    /// <param name="content">The bytes of the snapshot, at least as many as offered. Must support seeking. Not disposed.</param>
    /// <param name="progress">Reports the number of bytes that the receiver has confirmed.</param>
    /// <param name="cancellationToken">Cancels the transfer. The receiver keeps what it has.</param>
    /// <returns>The result of the transfer.</returns>
    /// <exception cref="ArgumentException">The peer's id is empty, the offer's length or metadata are not allowed, or the content is shorter than the offer.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    Task<RaftTransfer> SendSnapshotAsync(MemberId peer, RaftSnapshotOffer offer, Stream content, IProgress<long>? progress = null, CancellationToken cancellationToken = default);
}
