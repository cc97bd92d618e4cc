using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>The payload of a request, written by a client and read by a server.</summary>
/// <typeparam name="TSelf">The implementing type.</typeparam>
internal interface IRequest<TSelf>
    where TSelf : IRequest<TSelf>
{
    /// <summary>Appends the payload.</summary>
    /// <param name="buffer">The buffer to append to.</param>
    /// <param name="bodies">The payload codec of the dialect.</param>
    void Write(WireBuffer buffer, IBodyCodec bodies);

    /// <summary>Reads a payload. The result does not reference the input.</summary>
    /// <remarks>Bytes after the request are ignored, as in real servers: some official clients send extra bytes.</remarks>
    /// <param name="payload">The whole payload.</param>
    /// <param name="bodies">The payload codec of the dialect.</param>
    /// <param name="request">The request.</param>
    /// <returns><see langword="false"/> if the payload is malformed; servers then respond with <see cref="IggyStatus.InvalidCommand"/>.</returns>
    static abstract bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out TSelf request);
}
