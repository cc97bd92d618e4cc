using System.Diagnostics.CodeAnalysis;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Sessions;

/// <summary>Carries requests to the voters and their replies. It knows nothing of replicas or groups. Thread-safe.</summary>
[SuppressMessage("Reliability", "CA1001", Justification = "Requests can outlive the host, and a token source without a timer has nothing to release.")]
internal sealed class VoterChannel(INodeContext mesh, IRaftTransport transport, ConsensusMetrics metrics, ConsensusLog log)
{
    /// <summary>The transport number for requests. The group uses the next one.</summary>
    public const ulong Number = 0xC0_05_E5_00_00_00_00_00;

    /// <summary>An upper bound for the bytes that the transport adds to a message.</summary>
    private const int FrameBytes = 64;

    /// <summary>Messages up to this size always use the urgent lane.</summary>
    private const int SmallMessageBytes = 512;

    /// <summary>Larger messages use the urgent lane only up to this backlog, so that they cannot delay renewals and heartbeats.</summary>
    private const int UrgentBacklogBytes = 512 * 1024;

    private readonly TaskCompletionSource _allAnswered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _closed = CancellationTokenSource.CreateLinkedTokenSource(mesh.Ended);
    private int _unanswered = 1; // requests in progress, plus one until the node shuts down
    private IRaftGroup _requests = null!;

    /// <summary>Canceled when no more replies can arrive: the channel is closed, or the node has left or stopped.</summary>
    public CancellationToken Closed => mesh.Ended.IsCancellationRequested ? mesh.Ended : _closed.Token; // a linked token follows a moment later

    /// <summary>Completes when the host stops or is disposed, which can be long after the node has left.</summary>
    public Task Disposed => _disposed.Task;

    /// <summary>The size of the largest message that the transport carries.</summary>
    public int MessageBytes => MessageBytesOf(mesh.Options);

    /// <inheritdoc cref="MessageBytes" />
    public static int MessageBytesOf(MeshOptions options) => Math.Min(options.Limits.ControlBytes, Math.Min(options.Raft.PeerQueueBytes, options.Raft.GroupQueueBytes));

    /// <summary>Begins to receive. Call it before the first request is sent.</summary>
    /// <param name="answer">Answers a request, which is <see langword="null"/> if it is unknown or damaged. Starts on the node's thread.</param>
    public void Open(Func<VoterRequest?, Task<Reply>> answer) => _requests = transport.Open(Number, new RaftGroupOptions { Arrived = requests => Serve(requests, answer) });

    /// <summary>Closes the channel when the requests in progress are answered, or the time is over.</summary>
    public async Task CloseAsync(TimeSpan timeout)
    {
        Answered();
        await _allAnswered.Task.WaitAsync(timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _closed.CancelGuarded();
        _disposed.TrySetResult();
        _requests.Dispose();
    }

    /// <summary>Sends several requests at once, and returns their replies in the same order.</summary>
    public Task<Reply[]> SendAllAsync(IEnumerable<(MemberId Node, VoterRequest Request)> requests, TimeSpan timeout, CancellationToken cancellationToken)
        => Task.WhenAll(requests.Select(one => SendAsync(one.Node, one.Request, timeout, cancellationToken)));

    /// <summary>Sends a request to a node, which can be this one, and waits for the reply.</summary>
    /// <returns>The reply; a <see cref="NoReply"/> if there was none.</returns>
    public async Task<Reply> SendAsync(MemberId node, VoterRequest request, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var bytes = request.Encode();
        if (bytes.Length + FrameBytes > MessageBytes)
        {
            return new LimitReply(Limit.Size, MessageBytes);
        }

        var answer = await _requests.RequestAsync(node, bytes, timeout, LaneFor(_requests, node, bytes), cancellationToken).ConfigureAwait(WorkThread.IsCurrent);
        return answer.Outcome == RaftOutcome.Answered ? request.DecodeReply(answer.Message) : new NoReply(answer.Outcome);
    }

    private static RaftMessageClass LaneFor(IRaftGroup requests, MemberId node, byte[] message)
    {
        var backlog = (requests as RaftGroup)?.QueuedBytes(node, RaftMessageClass.Consensus) ?? 0;
        return message.Length <= SmallMessageBytes || backlog + message.Length <= UrgentBacklogBytes ? RaftMessageClass.Consensus : RaftMessageClass.Bulk;
    }

    /// <summary>Answers the requests that have arrived. Runs on the transport's thread, so it must not block.</summary>
    private void Serve(IRaftGroup requests, Func<VoterRequest?, Task<Reply>> answer)
    {
        while (requests.TryReceive(out var delivery))
        {
            if (delivery.WantsAnswer && !delivery.Message.IsEmpty)
            {
                Interlocked.Increment(ref _unanswered);
                _ = ServeAsync(requests, delivery, answer);
            }
        }
    }

    private async Task ServeAsync(IRaftGroup requests, RaftDelivery delivery, Func<VoterRequest?, Task<Reply>> answer)
    {
        try
        {
            await mesh.Thread;
            var request = VoterRequest.Decode(delivery.Message);
            var bytes = (await answer(request).ConfigureAwait(true)).Encode();
            var sent = requests.Answer(delivery with { Class = LaneFor(requests, delivery.From, bytes) }, bytes);

            // Only the replies to reads are large, and reads have no effect.
            if (sent == RaftSend.TooLarge)
            {
                requests.Answer(delivery, new LimitReply(Limit.Size, MessageBytes).Encode());
            }
            else if (sent == RaftSend.QueueFull && bytes.Length > SmallMessageBytes)
            {
                metrics.Deferred();
                requests.Answer(delivery with { Class = RaftMessageClass.Consensus }, DeclinedReply.Busy.Encode());
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
        catch (Exception exception)
        {
            log.LogFailed(exception);
        }
        finally
        {
            Answered();
        }
    }

    private void Answered()
    {
        if (Interlocked.Decrement(ref _unanswered) == 0)
        {
            _allAnswered.TrySetResult();
        }
    }
}
