namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Encodes and decodes the frame headers of a dialect. Implementations are stateless.</summary>
internal interface IFrameCodec
{
    /// <summary>Size of a request header, in bytes.</summary>
    int RequestHeaderBytes { get; }

    /// <summary>Size of a response header, in bytes.</summary>
    int ResponseHeaderBytes { get; }

    /// <summary>Begins a request by appending its header. The caller appends the payload, then calls <see cref="EndRequest"/>.</summary>
    /// <param name="buffer">The buffer to append to.</param>
    /// <param name="command">The command.</param>
    /// <param name="session">The session.</param>
    /// <param name="number">The request number if the caller has taken one, as for a repeated write; otherwise 0.</param>
    RequestMark BeginRequest(WireBuffer buffer, IggyCommand command, WireSession session, ulong number = 0);

    /// <summary>Whether the dialect has a command. Protocol 0.12 removed some.</summary>
    bool Knows(IggyCommand command);

    /// <summary>
    /// Writes the partition's incarnation into the header of the request just begun, before its payload. Does nothing in dialects
    /// without incarnations.
    /// </summary>
    void WriteContext(WireBuffer buffer, in PartitionContext context);

    /// <summary>Completes a request by writing its length into the header.</summary>
    void EndRequest(WireBuffer buffer, in RequestMark mark);

    /// <summary>Reads the header of a request.</summary>
    /// <param name="received">The bytes received and not consumed yet.</param>
    /// <param name="bodyBytesMax">Largest body accepted, in bytes.</param>
    /// <param name="head">The header.</param>
    FrameState TryReadRequest(ReadOnlySpan<byte> received, int bodyBytesMax, out RequestHead head);

    /// <summary>
    /// Begins a response by appending its header and, in dialects that have one, the result section before the payload. The
    /// caller appends the payload unless the status is an error, then calls <see cref="EndResponse"/>.
    /// </summary>
    /// <param name="buffer">The buffer to append to.</param>
    /// <param name="request">The request to respond to.</param>
    /// <param name="status">The outcome.</param>
    /// <param name="operationNumber">The number of the operation in the server's log (VSR); may be 0.</param>
    /// <returns>The position of the response in the buffer.</returns>
    int BeginResponse(WireBuffer buffer, in RequestHead request, IggyStatus status, ulong operationNumber = 0);

    /// <summary>Completes a response by writing its length into the header.</summary>
    void EndResponse(WireBuffer buffer, int start);

    /// <summary>Reads the header of a response.</summary>
    /// <param name="received">The bytes received and not consumed yet.</param>
    /// <param name="bodyBytesMax">Largest body accepted, in bytes.</param>
    /// <param name="head">The header.</param>
    FrameState TryReadResponse(ReadOnlySpan<byte> received, int bodyBytesMax, out ResponseHead head);

    /// <summary>Reads the result section before the payload of a response, in dialects that have one.</summary>
    /// <param name="operation">The operation of the request.</param>
    /// <param name="body">The whole body.</param>
    /// <param name="payloadAt">The position of the payload in the body.</param>
    /// <param name="status">The outcome.</param>
    /// <returns><see langword="false"/> if the body is malformed.</returns>
    bool TryReadResult(byte operation, ReadOnlySpan<byte> body, out int payloadAt, out IggyStatus status);
}
