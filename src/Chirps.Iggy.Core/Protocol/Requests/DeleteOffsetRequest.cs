using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Deletes the stored offset of a consumer.</summary>
/// <param name="Consumer">The consumer or group.</param>
/// <param name="Stream">The stream.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition; <see langword="null"/> for partition 0.</param>
internal readonly record struct DeleteOffsetRequest(IggyConsumer Consumer, IggyIdentifier Stream, IggyIdentifier Topic, uint? Partition) : IRequest<DeleteOffsetRequest>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        ConsumerTarget.Write(buffer, Consumer, Stream, Topic, Partition);
        bodies.WriteAcknowledgement(buffer);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out DeleteOffsetRequest request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!ConsumerTarget.TryRead(ref reader, out var consumer, out var stream, out var topic, out var partition)
            || !bodies.TrySkipAcknowledgement(ref reader))
        {
            return false;
        }

        request = new DeleteOffsetRequest(consumer, stream, topic, partition);
        return true;
    }
}
