using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Identifies a stream to get, delete or purge, or to list its topics.</summary>
/// <param name="Stream">The stream.</param>
internal readonly record struct StreamTarget(IggyIdentifier Stream) : IRequest<StreamTarget>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        Stream.Write(buffer);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out StreamTarget request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!IggyIdentifier.TryRead(ref reader, out var stream))
        {
            return false;
        }

        request = new StreamTarget(stream);
        return true;
    }
}
