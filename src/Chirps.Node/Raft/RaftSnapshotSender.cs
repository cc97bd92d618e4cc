using Chirps.Engine.Membership;

namespace Chirps.Node.Raft;

/// <summary>Sends one snapshot. Offers it, sends the chunks that the receiver lacks, several at a time, and repeats the offer after a loss to find out where to continue.</summary>
internal sealed class RaftSnapshotSender(RaftGroup group, RaftTransport transport, MemberId peer, RaftSnapshotOffer offer, Stream content, IProgress<long>? progress)
{
    /// <summary>The maximum number of chunks in flight: enough to use the bandwidth, but too few to fill a queue.</summary>
    private const int InFlightMax = 16;

    /// <summary>The number of consecutive attempts without progress after which the transfer is interrupted.</summary>
    private const int AttemptsMax = 5;

    private readonly TimeSpan _deadline = transport.Options.SnapshotChunkDeadline;
    private byte[] _chunk = [];
    private long _received; // bytes that the receiver has confirmed

    public async Task<RaftTransfer> RunAsync(CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < AttemptsMax && !group.IsClosed; attempt++)
        {
            var before = _received;
            var status = await OfferAsync(cancellationToken).ConfigureAwait(false);
            if (status == RaftSnapshotStatus.Continue)
            {
                status = await SendChunksAsync(cancellationToken).ConfigureAwait(false);
            }

            if (status is RaftSnapshotStatus.Complete or RaftSnapshotStatus.Refused)
            {
                return status == RaftSnapshotStatus.Complete ? RaftTransfer.Complete : RaftTransfer.Refused;
            }

            // Only consecutive attempts without progress count, so that a large snapshot also arrives over a poor network.
            if (_received > before)
            {
                attempt = 0;
            }

            await Task.Delay(transport.Options.SendDeadline, cancellationToken).ConfigureAwait(false);
        }

        return RaftTransfer.Interrupted;
    }

    private Task<RaftSnapshotStatus> OfferAsync(CancellationToken cancellationToken)
    {
        var request = new byte[RaftSnapshotCodec.HeaderBytes + offer.Metadata.Length];
        offer.Metadata.CopyTo(request.AsMemory(RaftSnapshotCodec.HeaderBytes));
        RaftSnapshotCodec.WriteHeader(request, RaftSnapshotCodec.Offer, offer.Id, offer.Length);
        return AskAsync(request, isOffer: true, cancellationToken);
    }

    /// <summary>Sends the chunks from <see cref="_received"/> on, until the end or the first failure.</summary>
    private async Task<RaftSnapshotStatus> SendChunksAsync(CancellationToken cancellationToken)
    {
        var inFlight = new Queue<Task<RaftSnapshotStatus>>();
        var offset = _received;
        var status = RaftSnapshotStatus.Continue;
        while (status == RaftSnapshotStatus.Continue && (offset < offer.Length || inFlight.Count > 0))
        {
            if (offset < offer.Length && inFlight.Count < InFlightMax)
            {
                // AskAsync copies the request before it returns, so the buffer is free for the next chunk.
                var request = await ReadAsync(offset, cancellationToken).ConfigureAwait(false);
                var wait = transport.SnapshotRate.Take(request.Length);
                if (wait > TimeSpan.Zero)
                {
                    await Task.Delay(wait, cancellationToken).ConfigureAwait(false);
                }

                inFlight.Enqueue(AskAsync(request, isOffer: false, cancellationToken));
                offset += request.Length - RaftSnapshotCodec.HeaderBytes;
            }
            else
            {
                status = await inFlight.Dequeue().ConfigureAwait(false);
            }
        }

        await Task.WhenAll(inFlight).ConfigureAwait(false);
        // All chunks were sent, but some did not arrive. The answer to a repeated offer says where to continue.
        return status == RaftSnapshotStatus.Continue ? default : status;
    }

    private async Task<ReadOnlyMemory<byte>> ReadAsync(long offset, CancellationToken cancellationToken)
    {
        var length = (int)Math.Min(transport.ChunkBytes, offer.Length - offset);
        if (_chunk.Length == 0)
        {
            _chunk = new byte[RaftSnapshotCodec.HeaderBytes + transport.ChunkBytes];
        }

        var request = _chunk.AsMemory(0, RaftSnapshotCodec.HeaderBytes + length);
        content.Position = offset;
        await content.ReadExactlyAsync(request[RaftSnapshotCodec.HeaderBytes..], cancellationToken).ConfigureAwait(false);
        RaftSnapshotCodec.WriteHeader(request.Span, RaftSnapshotCodec.Chunk, offer.Id, offset);
        return request;
    }

    /// <returns>The receiver's answer; the default value if it is missing or invalid.</returns>
    private async Task<RaftSnapshotStatus> AskAsync(ReadOnlyMemory<byte> request, bool isOffer, CancellationToken cancellationToken)
    {
        var answer = await group.AskAsync(peer, RaftFrameKind.Snapshot, request, _deadline, RaftMessageClass.Bulk, cancellationToken).ConfigureAwait(false);
        if (answer.Outcome != RaftOutcome.Answered || !RaftSnapshotCodec.TryReadAnswer(answer.Message.Span, out var status, out var received) || received > offer.Length)
        {
            return default;
        }

        if (status == RaftSnapshotStatus.Continue && (isOffer || received > _received))
        {
            transport.Metrics.SnapshotSent(Math.Max(0, received - _received));
            _received = received;
            progress?.Report(received);
        }

        return status;
    }
}
