using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Returns the current incarnation of a partition (0.12).</summary>
/// <param name="Stream">The stream.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition.</param>
internal readonly record struct RouteRequest(IggyIdentifier Stream, IggyIdentifier Topic, uint Partition) : IRequest<RouteRequest>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        Stream.Write(buffer);
        Topic.Write(buffer);
        buffer.WriteUInt32(Partition);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out RouteRequest request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!IggyIdentifier.TryRead(ref reader, out var stream) || !IggyIdentifier.TryRead(ref reader, out var topic) || !reader.TryReadUInt32(out var partition))
        {
            return false;
        }

        request = new RouteRequest(stream, topic, partition);
        return true;
    }
}
