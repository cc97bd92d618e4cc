using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

/// <summary>A frame body of encoded bytes.</summary>
/// <param name="bytes">The bytes.</param>
internal readonly struct RawBody(ReadOnlyMemory<byte> bytes) : IRequestBody
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IIggyDialect dialect) => buffer.WriteBytes(bytes.Span);
}
