using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Returns the stored offset of a consumer.</summary>
/// <param name="Consumer">The consumer or group.</param>
/// <param name="Stream">The stream.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition; <see langword="null"/> for partition 0.</param>
internal readonly record struct GetOffsetRequest(IggyConsumer Consumer, IggyIdentifier Stream, IggyIdentifier Topic, uint? Partition) : IRequest<GetOffsetRequest>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        ConsumerTarget.Write(buffer, Consumer, Stream, Topic, Partition);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out GetOffsetRequest request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!ConsumerTarget.TryRead(ref reader, out var consumer, out var stream, out var topic, out var partition))
        {
            return false;
        }

        request = new GetOffsetRequest(consumer, stream, topic, partition);
        return true;
    }
}
