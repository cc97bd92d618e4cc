using System.Buffers.Binary;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Frames of the classic dialect. The length of a request includes the 4 bytes of its command; the length of a response covers the payload only.</summary>
internal sealed class ClassicFrames : IFrameCodec
{
    // A request:   length u32 (of command and payload), command u32, payload
    // A response:  status u32, length u32 (of the payload), payload
    private const int HeaderBytes = 8;
    private const int LengthBytes = 4;
    private const int CodeBytes = 4;

    /// <inheritdoc/>
    public int RequestHeaderBytes => HeaderBytes;

    /// <inheritdoc/>
    public int ResponseHeaderBytes => HeaderBytes;

    /// <inheritdoc/>
    public RequestMark BeginRequest(WireBuffer buffer, IggyCommand command, WireSession session, ulong number = 0)
    {
        var start = buffer.Length;
        buffer.WriteUInt32(0);
        buffer.WriteUInt32((uint)command);
        return new RequestMark(start);
    }

    /// <inheritdoc/>
    public bool Knows(IggyCommand command) => true;

    /// <inheritdoc/>
    public void WriteContext(WireBuffer buffer, in PartitionContext context)
    {
    }

    /// <inheritdoc/>
    public void EndRequest(WireBuffer buffer, in RequestMark mark) => buffer.PatchUInt32(mark.Start, (uint)(buffer.Length - mark.Start - LengthBytes));

    /// <inheritdoc/>
    /// <remarks>
    /// A length too short for the command yields a frame with the command <see cref="IggyCommand.None"/>: servers answer it with
    /// an error and keep the connection.
    /// </remarks>
    public FrameState TryReadRequest(ReadOnlySpan<byte> received, int bodyBytesMax, out RequestHead head)
    {
        head = default;
        if (!BinaryPrimitives.TryReadUInt32LittleEndian(received, out var length))
        {
            return FrameState.Incomplete;
        }

        if (length < CodeBytes)
        {
            head = new RequestHead(IggyCommand.None, LengthBytes, (int)length);
            return FrameState.Ready;
        }

        if (length - CodeBytes > (uint)bodyBytesMax)
        {
            return FrameState.Malformed;
        }

        if (received.Length < HeaderBytes)
        {
            return FrameState.Incomplete;
        }

        head = new RequestHead((IggyCommand)BinaryPrimitives.ReadUInt32LittleEndian(received[LengthBytes..]), HeaderBytes, (int)length - CodeBytes);
        return FrameState.Ready;
    }

    /// <inheritdoc/>
    public int BeginResponse(WireBuffer buffer, in RequestHead request, IggyStatus status, ulong operationNumber = 0)
    {
        var start = buffer.Length;
        buffer.WriteUInt32((uint)status);
        buffer.WriteUInt32(0);
        return start;
    }

    /// <inheritdoc/>
    public void EndResponse(WireBuffer buffer, int start) => buffer.PatchUInt32(start + LengthBytes, (uint)(buffer.Length - start - HeaderBytes));

    /// <inheritdoc/>
    public FrameState TryReadResponse(ReadOnlySpan<byte> received, int bodyBytesMax, out ResponseHead head)
    {
        head = default;
        if (received.Length < HeaderBytes)
        {
            return FrameState.Incomplete;
        }

        var status = (IggyStatus)BinaryPrimitives.ReadUInt32LittleEndian(received);
        var length = BinaryPrimitives.ReadUInt32LittleEndian(received[LengthBytes..]);
        if (length > (uint)bodyBytesMax)
        {
            return FrameState.Malformed;
        }

        head = new ResponseHead(status, HeaderBytes, (int)length, IsLast: status is IggyStatus.StaleClient or IggyStatus.ClientNotFound);
        return FrameState.Ready;
    }

    /// <inheritdoc/>
    public bool TryReadResult(byte operation, ReadOnlySpan<byte> body, out int payloadAt, out IggyStatus status)
    {
        payloadAt = 0;
        status = IggyStatus.Ok;
        return true;
    }
}
