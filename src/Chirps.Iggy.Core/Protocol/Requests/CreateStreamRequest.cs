using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Creates a stream.</summary>
/// <param name="Name">The name.</param>
/// <param name="Fault">The error that the server responds with if the options are not acceptable.</param>
internal readonly record struct CreateStreamRequest(string Name, IggyStatus Fault = IggyStatus.Ok) : IRequest<CreateStreamRequest>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        buffer.WriteName(Name);
        bodies.WriteNoOptions(buffer);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out CreateStreamRequest request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!reader.TryReadName(out var name) || !bodies.TryReadStreamOptions(ref reader, out var fault))
        {
            return false;
        }

        request = new CreateStreamRequest(name, fault);
        return true;
    }
}
