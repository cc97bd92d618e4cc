using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Renames a stream.</summary>
/// <param name="Stream">The stream.</param>
/// <param name="Name">The new name.</param>
internal readonly record struct UpdateStreamRequest(IggyIdentifier Stream, string Name) : IRequest<UpdateStreamRequest>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies) => bodies.WriteStreamUpdate(buffer, this);

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out UpdateStreamRequest request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!IggyIdentifier.TryRead(ref reader, out var stream)
            || !reader.TryReadName(out var name)
            || !bodies.TrySkipOptions(ref reader))
        {
            return false;
        }

        request = new UpdateStreamRequest(stream, name);
        return true;
    }
}
