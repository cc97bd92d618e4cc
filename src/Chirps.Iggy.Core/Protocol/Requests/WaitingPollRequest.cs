using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Polls messages of a partition, and waits while there are too few (0.12).</summary>
/// <param name="Poll">The poll.</param>
/// <param name="Patience">How long to wait, and for how much.</param>
internal readonly record struct WaitingPollRequest(PollRequest Poll, Patience Patience) : IRequest<WaitingPollRequest>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        Poll.Write(buffer, bodies);
        buffer.WriteUInt64(Patience.WaitMicroseconds);
        buffer.WriteUInt32(Patience.CountMin);
        buffer.WriteUInt32(Patience.BytesMax);
        buffer.WriteUInt64(Patience.TimeoutMicroseconds);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out WaitingPollRequest request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!PollRequest.TryRead(ref reader, out var poll)
            || !reader.TryReadUInt64(out var wait)
            || !reader.TryReadUInt32(out var countMin)
            || !reader.TryReadUInt32(out var bytesMax)
            || !reader.TryReadUInt64(out var timeout))
        {
            return false;
        }

        request = new WaitingPollRequest(poll, new Patience(wait, timeout, countMin, bytesMax));
        return request.Patience.IsValid(poll.Count);
    }
}
