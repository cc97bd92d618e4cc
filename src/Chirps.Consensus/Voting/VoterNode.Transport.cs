using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Voting;

/// <content>Sends and receives requests and replies.</content>
internal sealed partial class VoterNode
{
    /// <summary>An upper bound for the bytes that the transport adds to a message.</summary>
    private const int FrameBytes = 64;

    /// <summary>Messages up to this size always use the urgent lane.</summary>
    private const int SmallMessageBytes = 512;

    /// <summary>Larger messages use the urgent lane only up to this backlog, so that they cannot delay renewals and heartbeats.</summary>
    private const int UrgentBacklogBytes = 512 * 1024;

    private readonly TaskCompletionSource _allAnswered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _unanswered = 1; // requests in progress, plus one until the node shuts down

    public RequestQuotas Quotas { get; }

    /// <summary>The size of the largest message that the transport carries.</summary>
    private int MessageBytes => Math.Min(_mesh.Options.Limits.ControlBytes, Math.Min(_mesh.Options.Raft.PeerQueueBytes, _mesh.Options.Raft.GroupQueueBytes));

    /// <summary>Sends a request to a node, which can be this one, and waits for the reply.</summary>
    /// <returns>The reply; a <see cref="NoReply"/> if there was none.</returns>
    public async Task<Reply> SendAsync(MemberId node, VoterRequest request, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var bytes = request.Encode();
        if (bytes.Length + FrameBytes > MessageBytes)
        {
            return new LimitReply(Limit.Size, MessageBytes);
        }

        var answer = await _requests.RequestAsync(node, bytes, timeout, LaneFor(_requests, node, bytes), cancellationToken).ConfigureAwait(false);
        return answer.Outcome == RaftOutcome.Answered ? request.DecodeReply(answer.Message) : new NoReply(answer.Outcome);
    }

    private static RaftMessageClass LaneFor(IRaftGroup requests, MemberId node, byte[] message)
    {
        var backlog = (requests as RaftGroup)?.QueuedBytes(node, RaftMessageClass.Consensus) ?? 0;
        return message.Length <= SmallMessageBytes || backlog + message.Length <= UrgentBacklogBytes ? RaftMessageClass.Consensus : RaftMessageClass.Bulk;
    }

    /// <summary>Answers the requests that have arrived. Runs on the transport's thread, so it must not block.</summary>
    private void Serve(IRaftGroup requests)
    {
        while (requests.TryReceive(out var delivery))
        {
            if (delivery.WantsAnswer && !delivery.Message.IsEmpty)
            {
                Interlocked.Increment(ref _unanswered);
                _ = ServeAsync(requests, delivery);
            }
        }
    }

    private async Task ServeAsync(IRaftGroup requests, RaftDelivery delivery)
    {
        try
        {
            var request = VoterRequest.Decode(delivery.Message);
            var bytes = (await AnswerAsync(request).ConfigureAwait(false)).Encode();
            var sent = requests.Answer(delivery with { Class = LaneFor(requests, delivery.From, bytes) }, bytes);

            // Only the replies to reads are large, and reads have no effect.
            if (sent == RaftSend.TooLarge)
            {
                requests.Answer(delivery, new LimitReply(Limit.Size, MessageBytes).Encode());
            }
            else if (sent == RaftSend.QueueFull && bytes.Length > SmallMessageBytes)
            {
                Metrics.Deferred();
                requests.Answer(delivery with { Class = RaftMessageClass.Consensus }, DeclinedReply.Busy.Encode());
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
        catch (Exception exception)
        {
            LogFailed(exception);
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
