using System.Buffers.Binary;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Frames of the VSR dialect, with 256-byte headers for requests, replies and evictions.</summary>
/// <param name="version">The version of the protocol.</param>
internal sealed class VsrFrames(uint version) : IFrameCodec
{
    /// <summary>Size of every header.</summary>
    public const int HeaderBytes = 256;

    /// <summary>Position of the frame kind in a header.</summary>
    public const int KindAt = 60;

    /// <summary>The frame kind of replies.</summary>
    public const byte ReplyKind = 8;

    /// <summary>The frame kind of evictions, which end a session.</summary>
    public const byte EvictionKind = 13;

    // Every header has its size (u32 at 48) and kind (at 60) in common; the rest depends on the kind. Little-endian, unlisted bytes are 0:
    //
    //   request   128 client u128     144 checksum u128 (0.11), repeat id u128 (0.12)      168 request number u64
    //             176 operation u8    184 session u64    196 command u32 (of the operation "other")
    //             200 incarnation of the partition u64   208 generation of its owner u64             216 metadata seen u64  (0.12)
    //   reply     128 bytes at 144 of the request        160 client u128    176 log number u64
    //             200 request number u64                 208 operation u8    216 status u32           224 incarnation u64
    //   eviction  128 client u128     144 newest version accepted u32       148 oldest u32           255 reason u8
    private const byte RequestKind = 5;
    private const int SizeAt = 48;
    private const int RequestClientAt = 128;
    private const int RequestChecksumAt = 144;
    private const int RequestNumberAt = 168;
    private const int RequestOperationAt = 176;
    private const int RequestSessionAt = 184;
    private const int RequestCodeAt = 196;
    private const int RequestIncarnationAt = 200;
    private const int RequestGenerationAt = 208;
    private const int RequestMetadataAt = 216;
    private const int ReplyChecksumAt = 128;
    private const int ReplyClientAt = 160;
    private const int ReplyLogNumberAt = 176;
    private const int ReplyNumberAt = 200;
    private const int ReplyOperationAt = 208;
    private const int ReplyStatusAt = 216;
    private const int ReplyIncarnationAt = 224;
    private const int EvictionClientAt = 128;
    private const int EvictionNewestAt = 144;
    private const int EvictionOldestAt = 148;
    private const int EvictionReasonAt = 255;
    private const int ResultBytes = 8;

    private readonly bool _is12 = version >= VsrDialect.Version12;

    /// <inheritdoc/>
    public int RequestHeaderBytes => HeaderBytes;

    /// <inheritdoc/>
    public int ResponseHeaderBytes => HeaderBytes;

    /// <inheritdoc/>
    public RequestMark BeginRequest(WireBuffer buffer, IggyCommand command, WireSession session, ulong number = 0)
    {
        var operation = Operation(command);
        if (number == 0)
        {
            number = NextNumber(operation, session);
        }

        var mark = new RequestMark(buffer.Length, operation, number);
        var header = NewHeader(buffer, RequestKind);
        BinaryPrimitives.WriteUInt128LittleEndian(header[RequestClientAt..], session.ClientId);
        BinaryPrimitives.WriteUInt64LittleEndian(header[RequestNumberAt..], number);
        header[RequestOperationAt] = operation;
        BinaryPrimitives.WriteUInt64LittleEndian(header[RequestSessionAt..], session.Session);
        if (operation == VsrOperation.Other)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(header[RequestCodeAt..], (uint)command);
        }

        if (_is12)
        {
            // Any value works that is unique among the client's requests: the server uses it to recognize a repeated request.
            if (VsrOperation.IsRepeatable(operation))
            {
                BinaryPrimitives.WriteUInt128LittleEndian(header[RequestChecksumAt..], unchecked(session.ClientId + number));
            }

            BinaryPrimitives.WriteUInt64LittleEndian(header[RequestMetadataAt..], operation == VsrOperation.Other ? session.MetadataNumber : 0);
        }

        return mark;
    }

    /// <inheritdoc/>
    public bool Knows(IggyCommand command)
        => !_is12 || command is not (IggyCommand.PurgeStream or IggyCommand.PurgeTopic or IggyCommand.FlushUnsavedBuffer);

    /// <inheritdoc/>
    public void WriteContext(WireBuffer buffer, in PartitionContext context)
    {
        if (!_is12)
        {
            return;
        }

        var header = buffer.Written(buffer.Length - HeaderBytes);
        var metadata = Math.Max(context.MetadataNumber, BinaryPrimitives.ReadUInt64LittleEndian(header[RequestMetadataAt..]));
        BinaryPrimitives.WriteUInt64LittleEndian(header[RequestIncarnationAt..], context.Incarnation);
        BinaryPrimitives.WriteUInt64LittleEndian(header[RequestGenerationAt..], context.OwnerGeneration);
        BinaryPrimitives.WriteUInt64LittleEndian(header[RequestMetadataAt..], metadata);
    }

    /// <inheritdoc/>
    public void EndRequest(WireBuffer buffer, in RequestMark mark) => buffer.PatchUInt32(mark.Start + SizeAt, (uint)(buffer.Length - mark.Start));

    /// <inheritdoc/>
    public FrameState TryReadRequest(ReadOnlySpan<byte> received, int bodyBytesMax, out RequestHead head)
    {
        head = default;
        if (received.Length < HeaderBytes)
        {
            return FrameState.Incomplete;
        }

        if (received[KindAt] != RequestKind || !TryReadBodyLength(received, bodyBytesMax, out var bodyLength))
        {
            return FrameState.Malformed;
        }

        // In 0.11 this field is a checksum, in 0.12 a value chosen by the client. The version is known only after the login is read, so the login
        // itself is not verified.
        var operation = received[RequestOperationAt];
        var echo = BinaryPrimitives.ReadUInt128LittleEndian(received[RequestChecksumAt..]);
        head = new RequestHead(
            operation == VsrOperation.Other ? (IggyCommand)BinaryPrimitives.ReadUInt32LittleEndian(received[RequestCodeAt..]) : VsrOperation.CommandOf(operation),
            HeaderBytes,
            bodyLength,
            operation,
            BinaryPrimitives.ReadUInt128LittleEndian(received[RequestClientAt..]),
            _is12 || operation == VsrOperation.Register ? default : echo,
            BinaryPrimitives.ReadUInt64LittleEndian(received[RequestNumberAt..]),
            BinaryPrimitives.ReadUInt64LittleEndian(received[RequestSessionAt..]),
            echo,
            _is12 ? BinaryPrimitives.ReadUInt64LittleEndian(received[RequestIncarnationAt..]) : 0);
        return FrameState.Ready;
    }

    /// <inheritdoc/>
    /// <remarks>A rejected login is reported by an eviction, a rejected metadata change in the body, any other error in the header.</remarks>
    public int BeginResponse(WireBuffer buffer, in RequestHead request, IggyStatus status, ulong operationNumber = 0)
    {
        var start = buffer.Length;
        var evicts = status != IggyStatus.Ok && (request.Operation == VsrOperation.Register || status == IggyStatus.SessionExpired);
        var header = NewHeader(buffer, evicts ? EvictionKind : ReplyKind);
        if (evicts)
        {
            BinaryPrimitives.WriteUInt128LittleEndian(header[EvictionClientAt..], request.ClientId);
            header[EvictionReasonAt] = VsrEviction.ReasonOf(status);
            if (status == IggyStatus.IncompatibleProtocol)
            {
                BinaryPrimitives.WriteUInt32LittleEndian(header[EvictionNewestAt..], VersionWindow.Ours.Newest);
                BinaryPrimitives.WriteUInt32LittleEndian(header[EvictionOldestAt..], VersionWindow.Ours.Oldest);
            }

            return start;
        }

        var hasResult = VsrOperation.HasResult(request.Operation);
        BinaryPrimitives.WriteUInt128LittleEndian(header[ReplyChecksumAt..], request.Echo);
        BinaryPrimitives.WriteUInt128LittleEndian(header[ReplyClientAt..], request.ClientId);
        BinaryPrimitives.WriteUInt64LittleEndian(header[ReplyLogNumberAt..], operationNumber);
        BinaryPrimitives.WriteUInt64LittleEndian(header[ReplyNumberAt..], request.RequestNumber);
        header[ReplyOperationAt] = request.Operation;
        BinaryPrimitives.WriteUInt64LittleEndian(header[ReplyIncarnationAt..], request.Incarnation);
        if (hasResult || request.Operation == VsrOperation.Register)
        {
            WriteResult(buffer, status);
        }
        else
        {
            BinaryPrimitives.WriteUInt32LittleEndian(header[ReplyStatusAt..], (uint)status);
        }

        return start;
    }

    /// <inheritdoc/>
    public void EndResponse(WireBuffer buffer, int start) => buffer.PatchUInt32(start + SizeAt, (uint)(buffer.Length - start));

    /// <inheritdoc/>
    public FrameState TryReadResponse(ReadOnlySpan<byte> received, int bodyBytesMax, out ResponseHead head)
    {
        head = default;
        if (received.Length < HeaderBytes)
        {
            return FrameState.Incomplete;
        }

        if (received[KindAt] is not (ReplyKind or EvictionKind) || !TryReadBodyLength(received, bodyBytesMax, out var bodyLength))
        {
            return FrameState.Malformed;
        }

        head = received[KindAt] == EvictionKind
            ? new ResponseHead(VsrEviction.StatusOf(received[EvictionReasonAt]), HeaderBytes, bodyLength, IsLast: true, IsEviction: true, Accepted: new VersionWindow(
                BinaryPrimitives.ReadUInt32LittleEndian(received[EvictionOldestAt..]),
                BinaryPrimitives.ReadUInt32LittleEndian(received[EvictionNewestAt..])))
            : new ResponseHead(
                (IggyStatus)BinaryPrimitives.ReadUInt32LittleEndian(received[ReplyStatusAt..]),
                HeaderBytes,
                bodyLength,
                VsrOperation.OfReply(received[ReplyOperationAt]),
                BinaryPrimitives.ReadUInt64LittleEndian(received[ReplyNumberAt..]),
                ChangeNumber: BinaryPrimitives.ReadUInt64LittleEndian(received[ReplyLogNumberAt..]));
        return FrameState.Ready;
    }

    /// <inheritdoc/>
    public bool TryReadResult(byte operation, ReadOnlySpan<byte> body, out int payloadAt, out IggyStatus status)
    {
        payloadAt = 0;
        status = IggyStatus.Ok;
        if (!VsrOperation.HasResult(operation) && (operation != VsrOperation.Register || body.IsEmpty))
        {
            return true;
        }

        var reader = new WireReader(body);
        if (!reader.TryReadUInt32(out var count) || count > (uint)reader.Rest.Length / ResultBytes)
        {
            return false;
        }

        payloadAt = sizeof(uint) + ((int)count * ResultBytes);
        if (count > 0)
        {
            _ = reader.TryReadUInt32(out _) & reader.TryReadUInt32(out var code);
            status = (IggyStatus)code;
        }

        return true;
    }

    /// <summary>Returns the operation of a command. In 0.12, one operation updates streams, topics and users.</summary>
    private byte Operation(IggyCommand command)
        => _is12 && command is (IggyCommand.UpdateStream or IggyCommand.UpdateTopic) ? VsrOperation.UpdateResource : VsrOperation.Of(command);

    private ulong NextNumber(byte operation, WireSession session)
    {
        // A login has request number 0. In 0.12, so do all requests before the login.
        if (operation == VsrOperation.Register || (_is12 && session.Session == 0))
        {
            return 0;
        }

        return _is12 || VsrOperation.Counts(operation) ? session.TakeRequestNumber() : session.RequestNumber;
    }

    private static Span<byte> NewHeader(WireBuffer buffer, byte kind)
    {
        var header = buffer.Take(HeaderBytes);
        header.Clear();
        header[KindAt] = kind;
        return header;
    }

    private static void WriteResult(WireBuffer buffer, IggyStatus status)
    {
        buffer.WriteUInt32(status == IggyStatus.Ok ? 0u : 1u);
        if (status != IggyStatus.Ok)
        {
            buffer.WriteUInt32(0);
            buffer.WriteUInt32((uint)status);
        }
    }

    private static bool TryReadBodyLength(ReadOnlySpan<byte> header, int bodyBytesMax, out int length)
    {
        var size = BinaryPrimitives.ReadUInt32LittleEndian(header[SizeAt..]);
        length = size >= HeaderBytes && size - HeaderBytes <= (uint)bodyBytesMax ? (int)(size - HeaderBytes) : -1;
        return length >= 0;
    }
}
