using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Batching;

/// <summary>Sends the frames of one topic as Control messages, in order for each peer. Thread-safe; peers share no lock.</summary>
/// <remarks>Frames that queue up share a message, because under load a message costs more than a frame. No frame is delayed to fill a message.</remarks>
internal sealed class BatchSender(IMeshNode node, ILogger log)
{
    private readonly ConcurrentDictionary<MemberId, BatchQueue> _queues = new();

    public required string Topic { get; init; }

    public required SendSettings Settings { get; init; }

    /// <summary>The bytes with which each message begins.</summary>
    public required byte[] Prefix { get; init; }

    /// <summary>The maximum length of a message with several frames. A single frame may be longer.</summary>
    public required int BatchBytes { get; init; }

    /// <summary>The limit for the bytes of frames that wait for one peer, before they reach the lane and its limits.</summary>
    public required int QueueBytes { get; init; }

    /// <summary>How many messages to one peer may be unacknowledged.</summary>
    public int InFlightMax { get; init; } = int.MaxValue;

    /// <summary>The thread that sends queued frames and takes the results; <see langword="null"/> for the pool.</summary>
    public WorkThread? Thread { get; init; }

    /// <summary>Gets the result of each message, whose bytes are valid only during the call. A failure is never reported on the transport's thread.</summary>
    public required Action<MemberId, Batch, SendResult> Settled { get; init; }

    /// <summary>Returns the queue of a peer.</summary>
    public BatchQueue To(MemberId peer)
    {
        if (_queues.TryGetValue(peer, out var known))
        {
            return known;
        }

        _queues.RemoveForgotten(node.Membership);
        return _queues.GetOrAdd(peer, new BatchQueue(this, node, peer, log));
    }

    /// <summary>Returns the bytes of the frames that wait for a peer.</summary>
    public int QueuedBytes(MemberId peer) => _queues.TryGetValue(peer, out var queue) ? queue.Bytes : 0;
}
