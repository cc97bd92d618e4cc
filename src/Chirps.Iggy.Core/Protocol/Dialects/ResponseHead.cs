namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>The header of a response, as read by a client.</summary>
/// <param name="Status">The status in the header. In VSR, the body may contain another one.</param>
/// <param name="HeaderLength">Size of the header.</param>
/// <param name="BodyLength">Size of the body.</param>
/// <param name="Operation">The operation of the request (VSR).</param>
/// <param name="RequestNumber">The number of the request (VSR).</param>
/// <param name="IsLast">Whether the server ends the session with this response and closes the connection.</param>
/// <param name="IsEviction">Whether the frame is an eviction, which belongs to no specific request (VSR).</param>
/// <param name="ChangeNumber">The number of the change that the request made (VSR).</param>
/// <param name="Accepted">The protocol versions that the server accepts, if it rejected the client's version (VSR).</param>
internal readonly record struct ResponseHead(
    IggyStatus Status, int HeaderLength, int BodyLength, byte Operation = 0, ulong RequestNumber = 0, bool IsLast = false,
    bool IsEviction = false, ulong ChangeNumber = 0, VersionWindow Accepted = default);
