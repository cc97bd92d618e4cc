using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Stores the offset of a consumer.</summary>
/// <param name="Consumer">The consumer or group.</param>
/// <param name="Stream">The stream.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition; <see langword="null"/> for partition 0.</param>
/// <param name="Offset">The last processed offset.</param>
internal readonly record struct StoreOffsetRequest(IggyConsumer Consumer, IggyIdentifier Stream, IggyIdentifier Topic, uint? Partition, ulong Offset) : IRequest<StoreOffsetRequest>
{
    /// <summary>For the embedded server only: it stores the offset only in the partition that this message was read from. Versions 0.3.0 to 0.6.0 ignore it, and earlier ones refuse it.</summary>
    public (ulong Offset, ulong StoredAt)? Read { get; init; }

    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        ConsumerTarget.Write(buffer, Consumer, Stream, Topic, Partition);
        buffer.WriteUInt64(Offset);
        bodies.WriteAcknowledgement(buffer);
        if (Read is { } read)
        {
            buffer.WriteUInt64(read.Offset);
            buffer.WriteUInt64(read.StoredAt);
        }
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out StoreOffsetRequest request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!ConsumerTarget.TryRead(ref reader, out var consumer, out var stream, out var topic, out var partition)
            || !reader.TryReadUInt64(out var offset)
            || !bodies.TrySkipAcknowledgement(ref reader))
        {
            return false;
        }

        (ulong, ulong)? read = reader.TryReadUInt64(out var marked) && reader.TryReadUInt64(out var storedAt) ? (marked, storedAt) : null;
        request = new StoreOffsetRequest(consumer, stream, topic, partition, offset) { Read = read };
        return true;
    }
}
