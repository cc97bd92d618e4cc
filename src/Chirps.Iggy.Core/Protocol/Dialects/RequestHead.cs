using System.IO.Hashing;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>The header of a request, as read by a server.</summary>
/// <param name="Command">The command; it may be an unknown code or <see cref="IggyCommand.None"/>.</param>
/// <param name="HeaderLength">Size of the header.</param>
/// <param name="BodyLength">Size of the body.</param>
/// <param name="Operation">The operation (VSR).</param>
/// <param name="ClientId">The client id (VSR).</param>
/// <param name="BodyChecksum">XXH3 of the body, or 0 (VSR).</param>
/// <param name="RequestNumber">The request number (VSR).</param>
/// <param name="Session">The session, 0 before the login (VSR).</param>
/// <param name="Echo">The field that the response repeats for the client to match (VSR).</param>
/// <param name="Incarnation">The partition's incarnation, see <see cref="PartitionContext"/>; 0 if the client does not name one (0.12).</param>
internal readonly record struct RequestHead(
    IggyCommand Command,
    int HeaderLength,
    int BodyLength,
    byte Operation = 0,
    UInt128 ClientId = default,
    UInt128 BodyChecksum = default,
    ulong RequestNumber = 0,
    ulong Session = 0,
    UInt128 Echo = default,
    ulong Incarnation = 0)
{
    /// <summary>Whether a body matches the checksum in the header. Always true if the header has none.</summary>
    public bool Fits(ReadOnlySpan<byte> body) => BodyChecksum == 0 || BodyChecksum == XxHash3.HashToUInt64(body);
}
