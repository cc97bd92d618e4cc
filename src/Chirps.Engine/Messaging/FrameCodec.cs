using System.Buffers.Binary;
using System.ComponentModel;

namespace Chirps.Engine.Messaging;

/// <summary>
/// Encodes and decodes the frames of messages between two nodes, big-endian: <c>length u32 | kind u8 | fields</c>, where length
/// counts the bytes after it. A best-effort message in a QUIC datagram has no length, and <see cref="DatagramMark"/> instead of its
/// kind. See docs/contributors/wire-format.md.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FrameCodec
{
    /// <summary>The version sent in <see cref="FrameKind.Hello"/>. Peers with another version are refused.</summary>
    public const byte ProtocolVersion = 1;

    /// <summary>The first byte of a datagram that carries a message. Membership datagrams start with their version, below 0x80.</summary>
    public const byte DatagramMark = 0x81;

    /// <summary>Like <see cref="DatagramMark"/>, for a message with a trace context.</summary>
    public const byte TracedDatagramMark = 0x82;

    /// <summary>Like <see cref="DatagramMark"/>, for a message to every node.</summary>
    public const byte BroadcastDatagramMark = 0x83;

    /// <summary>Like <see cref="TracedDatagramMark"/>, for a message to every node.</summary>
    public const byte TracedBroadcastDatagramMark = 0x84;

    /// <summary>The flag in the kind of a message that carries a trace context.</summary>
    public const byte TracedFlag = 0x80;

    /// <summary>The flag in the kind of a message to every node.</summary>
    public const byte BroadcastFlag = 0x40;

    /// <summary>The flag in the kind of a message with headers.</summary>
    public const byte HeadersFlag = 0x20;

    /// <summary>The size of the length field in bytes.</summary>
    public const int LengthBytes = 4;

    /// <summary>The longest topic in bytes.</summary>
    public const int TopicBytesMax = 255;

    /// <summary>The number of lanes. They are numbered from 0.</summary>
    public const int LanesMax = 16;

    /// <summary>The maximum number of unsettled messages on a lane. Limits what a receiver remembers for it.</summary>
    public const int WindowMax = 65536;

    /// <summary>The length of the frame that opens a lane.</summary>
    public const int OpenBytes = LengthBytes + 1 + OpenFieldBytes;

    /// <summary>The length of a hello without a clock.</summary>
    public const int HelloBytes = LengthBytes + 1 + HelloFieldBytes + 1;

    /// <summary>The length of a hello with a clock.</summary>
    public const int ClockedHelloBytes = HelloBytes + 8;

    /// <summary>The maximum length of a frame with one number or none.</summary>
    public const int SmallBytesMax = LengthBytes + 1 + 8;

    /// <summary>The longest message header without a trace context, including the length field.</summary>
    public const int PlainHeaderBytesMax = LengthBytes + 1 + 8 + 16 + 1 + TopicBytesMax;

    /// <summary>The longest message header, including the length field.</summary>
    public const int HeaderBytesMax = PlainHeaderBytesMax + TraceContext.Bytes;

    /// <summary>The maximum number of refusals in one acknowledgment.</summary>
    public const int RefusalsMax = 64;

    /// <summary>The length of the longest acknowledgment.</summary>
    public const int AcknowledgeBytesMax = LengthBytes + 1 + 8 + 2 + (RefusalsMax * RefusalBytes);

    // Fields after the kind, in order:
    //   a refusal in an acknowledgment: number u64, reason u8
    //   hello: version u8, generation u64, longest frame u32; then features u8, omitted when there are none; then the sender's clock u64, omitted when it is not sent
    //   open: lane u8, generation u64, the peer's generation u64, epoch u64, first number u64, window u32
    //   message: number u64 (not when best-effort), id 16 bytes, topic length u8, topic, trace context if flagged, length u16 and headers if flagged, payload
    private const int RefusalBytes = 9;
    private const int HelloFieldBytes = 1 + 8 + 4;
    private const int OpenFieldBytes = 1 + 8 + 8 + 8 + 8 + 4;
    private const int HeadersLengthBytes = 2;

    /// <summary>Added to each of the four marks of a datagram if its message has headers.</summary>
    private const int HeadersMarkOffset = 4;

    /// <summary>Writes a hello.</summary>
    /// <returns>Its bytes, a prefix of <paramref name="destination"/>.</returns>
    public static ReadOnlySpan<byte> WriteHello(Span<byte> destination, ulong generation, int frameBytesMax, PeerFeatures features = PeerFeatures.None)
        => WriteHello(destination, generation, frameBytesMax, features, clock: 0);

    /// <summary>Writes a hello with the sender's clock.</summary>
    /// <param name="destination">At least <see cref="ClockedHelloBytes"/> bytes.</param>
    /// <param name="generation">The generation of the sender's process.</param>
    /// <param name="frameBytesMax">The longest frame that the sender accepts.</param>
    /// <param name="features">The features that it supports beyond the first version.</param>
    /// <param name="clock">Its clock, in milliseconds since 1970; 0 omits it.</param>
    /// <returns>Its bytes, a prefix of <paramref name="destination"/>.</returns>
    public static ReadOnlySpan<byte> WriteHello(Span<byte> destination, ulong generation, int frameBytesMax, PeerFeatures features, ulong clock)
    {
        var optionalBytes = (features, clock) switch
        {
            (PeerFeatures.None, 0) => 0,
            (_, 0) => 1,
            _ => 1 + sizeof(ulong),
        };
        var bytes = 1 + HelloFieldBytes + optionalBytes;
        var fields = Begin(destination, FrameKind.Hello, bytes);
        fields[0] = ProtocolVersion;
        BinaryPrimitives.WriteUInt64BigEndian(fields[1..], generation);
        BinaryPrimitives.WriteUInt32BigEndian(fields[9..], (uint)frameBytesMax);
        if (bytes > 1 + HelloFieldBytes)
        {
            fields[HelloFieldBytes] = (byte)features;
        }

        if (clock != 0)
        {
            BinaryPrimitives.WriteUInt64BigEndian(fields[(HelloFieldBytes + 1)..], clock);
        }

        return destination[..(LengthBytes + bytes)];
    }

    /// <summary>Writes the frame that opens a lane.</summary>
    /// <returns>Its bytes, a prefix of <paramref name="destination"/>.</returns>
    public static ReadOnlySpan<byte> WriteOpen(Span<byte> destination, in LaneOpening opening)
    {
        var fields = Begin(destination, FrameKind.Open, 1 + OpenFieldBytes);
        fields[0] = opening.Lane;
        BinaryPrimitives.WriteUInt64BigEndian(fields[1..], opening.Generation);
        BinaryPrimitives.WriteUInt64BigEndian(fields[9..], opening.PeerGeneration);
        BinaryPrimitives.WriteUInt64BigEndian(fields[17..], opening.Epoch);
        BinaryPrimitives.WriteUInt64BigEndian(fields[25..], opening.First);
        BinaryPrimitives.WriteUInt32BigEndian(fields[33..], (uint)opening.Window);
        return destination[..OpenBytes];
    }

    /// <summary>Writes a message frame except its payload, which follows unchanged.</summary>
    public static ReadOnlySpan<byte> WriteMessageHeader(
        Span<byte> destination, ulong sequence, Guid id, ReadOnlySpan<byte> topic, int payloadBytes, bool repeatable = false, in TraceContext trace = default)
        => WriteMessageHeader(destination, sequence, id, topic, payloadBytes, repeatable, trace, broadcast: false);

    /// <summary>Like the other overload, for a message that may be sent to every node.</summary>
    public static ReadOnlySpan<byte> WriteMessageHeader(
        Span<byte> destination, ulong sequence, Guid id, ReadOnlySpan<byte> topic, int payloadBytes, bool repeatable, in TraceContext trace, bool broadcast)
    {
        var header = 1 + 8 + EnvelopeBytes(topic, trace);
        var fields = Begin(destination, Flagged(repeatable ? FrameKind.Repeatable : FrameKind.Message, trace, broadcast), header + payloadBytes);
        BinaryPrimitives.WriteUInt64BigEndian(fields, sequence);
        WriteEnvelope(fields[8..], id, topic, trace);
        return destination[..(LengthBytes + header)];
    }

    /// <summary>Writes a best-effort frame for a stream, except its payload.</summary>
    public static ReadOnlySpan<byte> WriteEphemeralHeader(Span<byte> destination, Guid id, ReadOnlySpan<byte> topic, int payloadBytes, in TraceContext trace = default)
        => WriteEphemeralHeader(destination, id, topic, payloadBytes, trace, broadcast: false);

    /// <summary>Like the other overload, for a message that may be sent to every node.</summary>
    public static ReadOnlySpan<byte> WriteEphemeralHeader(Span<byte> destination, Guid id, ReadOnlySpan<byte> topic, int payloadBytes, in TraceContext trace, bool broadcast)
    {
        var header = 1 + EnvelopeBytes(topic, trace);
        WriteEnvelope(Begin(destination, Flagged(FrameKind.Ephemeral, trace, broadcast), header + payloadBytes), id, topic, trace);
        return destination[..(LengthBytes + header)];
    }

    /// <summary>Writes a best-effort datagram, except its payload.</summary>
    public static ReadOnlySpan<byte> WriteDatagramHeader(Span<byte> destination, Guid id, ReadOnlySpan<byte> topic, in TraceContext trace = default)
        => WriteDatagramHeader(destination, id, topic, trace, broadcast: false);

    /// <summary>Like the other overload, for a message that may be sent to every node.</summary>
    public static ReadOnlySpan<byte> WriteDatagramHeader(Span<byte> destination, Guid id, ReadOnlySpan<byte> topic, in TraceContext trace, bool broadcast)
    {
        destination[0] = (trace.IsPresent, broadcast) switch
        {
            (false, false) => DatagramMark,
            (true, false) => TracedDatagramMark,
            (false, true) => BroadcastDatagramMark,
            (true, true) => TracedBroadcastDatagramMark,
        };
        WriteEnvelope(destination[1..], id, topic, trace);
        return destination[..(1 + EnvelopeBytes(topic, trace))];
    }

    /// <summary>Returns how much longer a message is with these headers. That counts toward the limit of its payload.</summary>
    /// <param name="headers">A <see cref="HeaderBlock"/>; empty for none.</param>
    public static int BytesOfHeaders(ReadOnlySpan<byte> headers) => headers.IsEmpty ? 0 : HeadersLengthBytes + headers.Length;

    /// <summary>Adds headers to a message frame whose payload is still to follow.</summary>
    /// <param name="destination">Begins with the output of <c>WriteMessageHeader</c> or <c>WriteEphemeralHeader</c>, and has room for <see cref="BytesOfHeaders"/> more.</param>
    /// <param name="written">The length of that output.</param>
    /// <param name="headers">A <see cref="HeaderBlock"/>; empty for none.</param>
    /// <returns>The frame except its payload.</returns>
    public static ReadOnlySpan<byte> AddHeaders(Span<byte> destination, int written, ReadOnlySpan<byte> headers)
    {
        if (!headers.IsEmpty)
        {
            BinaryPrimitives.WriteUInt32BigEndian(destination, BinaryPrimitives.ReadUInt32BigEndian(destination) + (uint)BytesOfHeaders(headers));
            destination[LengthBytes] |= HeadersFlag;
            WriteHeaders(destination[written..], headers);
        }

        return destination[..(written + BytesOfHeaders(headers))];
    }

    /// <summary>Like <see cref="AddHeaders"/>, for the output of <c>WriteDatagramHeader</c>.</summary>
    public static ReadOnlySpan<byte> AddDatagramHeaders(Span<byte> destination, int written, ReadOnlySpan<byte> headers)
    {
        if (!headers.IsEmpty)
        {
            destination[0] += HeadersMarkOffset;
            WriteHeaders(destination[written..], headers);
        }

        return destination[..(written + BytesOfHeaders(headers))];
    }

    /// <summary>Writes an acknowledgment of every message up to <paramref name="sequence"/>, with the refused ones among them.</summary>
    /// <param name="destination">At least <see cref="AcknowledgeBytesMax"/> bytes.</param>
    /// <param name="sequence">The last settled message.</param>
    /// <param name="refused">The messages that were not delivered, at most <see cref="RefusalsMax"/>.</param>
    public static ReadOnlySpan<byte> WriteAcknowledge(Span<byte> destination, ulong sequence, ReadOnlySpan<Refusal> refused)
    {
        var bytes = 1 + 8 + 2 + (refused.Length * RefusalBytes);
        var fields = Begin(destination, FrameKind.Acknowledge, bytes);
        BinaryPrimitives.WriteUInt64BigEndian(fields, sequence);
        BinaryPrimitives.WriteUInt16BigEndian(fields[8..], (ushort)refused.Length);
        var position = fields[10..];
        foreach (var refusal in refused)
        {
            BinaryPrimitives.WriteUInt64BigEndian(position, refusal.Sequence);
            position[8] = (byte)refusal.Reason;
            position = position[RefusalBytes..];
        }

        return destination[..(LengthBytes + bytes)];
    }

    /// <summary>Writes the request that the peer dial again.</summary>
    public static ReadOnlySpan<byte> WriteRenew(Span<byte> destination)
    {
        Begin(destination, FrameKind.Renew, 1);
        return destination[..(LengthBytes + 1)];
    }

    /// <summary>Writes a transfer except its bytes, which follow unchanged.</summary>
    public static ReadOnlySpan<byte> WriteTransferHeader(Span<byte> destination, int bytes)
    {
        Begin(destination, FrameKind.Transfer, 1 + bytes);
        return destination[..(LengthBytes + 1)];
    }

    /// <summary>Writes an interest frame except its body, see <see cref="Interest.InterestCodec"/>.</summary>
    public static ReadOnlySpan<byte> WriteInterestHeader(Span<byte> destination, int bytes)
    {
        Begin(destination, FrameKind.Interest, 1 + bytes);
        return destination[..(LengthBytes + 1)];
    }

    /// <summary>Writes the acknowledgment of a version of the peer's interest.</summary>
    public static ReadOnlySpan<byte> WriteInterestAcknowledge(Span<byte> destination, ulong version) => WriteNumber(destination, FrameKind.InterestAcknowledge, version);

    /// <summary>Writes the answer that an epoch is unknown here.</summary>
    public static ReadOnlySpan<byte> WriteLost(Span<byte> destination, ulong epoch) => WriteNumber(destination, FrameKind.Lost, epoch);

    /// <summary>Writes the replacement of an abandoned message.</summary>
    public static ReadOnlySpan<byte> WriteSkip(Span<byte> destination, ulong sequence) => WriteNumber(destination, FrameKind.Skip, sequence);

    /// <summary>Reads one frame without its length field.</summary>
    /// <returns><see langword="false"/> with the reason when the bytes are not a valid frame. Never throws.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out Frame frame, out FrameFault fault)
    {
        frame = default;
        if (bytes.IsEmpty)
        {
            fault = FrameFault.Truncated;
            return false;
        }

        var fields = bytes[1..];
        // Only messages have flags. Any other kind with a flag is an unknown kind.
        const byte Flags = TracedFlag | BroadcastFlag | HeadersFlag;
        var flags = (FrameKind)(bytes[0] & ~Flags) is FrameKind.Message or FrameKind.Repeatable or FrameKind.Ephemeral ? bytes[0] & Flags : 0;
        switch ((FrameKind)(bytes[0] & ~flags))
        {
            case FrameKind.Hello:
                return TryReadHello(fields, out frame, out fault);
            case FrameKind.Open:
                return TryReadOpen(fields, out frame, out fault);
            case (FrameKind.Message or FrameKind.Repeatable) and var kind when fields.Length >= 8:
                return TryReadMessage(kind, BinaryPrimitives.ReadUInt64BigEndian(fields), fields[8..], (byte)flags, out frame, out fault);
            case FrameKind.Ephemeral:
                return TryReadMessage(FrameKind.Ephemeral, 0, fields, (byte)flags, out frame, out fault);
            case FrameKind.Acknowledge:
                return TryReadAcknowledge(fields, out frame, out fault);
            case (FrameKind.Transfer or FrameKind.Interest) and var kind:
                frame = new Frame { Kind = kind, Body = fields };
                fault = FrameFault.None;
                return true;
            case FrameKind.Renew:
                frame = new Frame { Kind = FrameKind.Renew };
                fault = fields.IsEmpty ? FrameFault.None : FrameFault.TooLong;
                return fields.IsEmpty;
            case (FrameKind.Lost or FrameKind.Skip or FrameKind.InterestAcknowledge) and var kind when fields.Length == 8:
                frame = new Frame { Kind = kind, Sequence = BinaryPrimitives.ReadUInt64BigEndian(fields) };
                fault = FrameFault.None;
                return true;
            case FrameKind.Lost or FrameKind.Skip or FrameKind.InterestAcknowledge when fields.Length > 8:
                fault = FrameFault.TooLong;
                return false;
            case FrameKind.Message or FrameKind.Repeatable or FrameKind.Lost or FrameKind.Skip or FrameKind.InterestAcknowledge:
                fault = FrameFault.Truncated;
                return false;
            default:
                fault = FrameFault.Unknown;
                return false;
        }
    }

    /// <summary>Reads a best-effort message from a datagram that starts with <see cref="DatagramMark"/> or one of its variants.</summary>
    /// <returns><see langword="false"/> with the reason when the bytes are not a valid message. Never throws.</returns>
    public static bool TryReadDatagram(ReadOnlySpan<byte> datagram, out Frame frame, out FrameFault fault)
    {
        if (datagram.IsEmpty || datagram[0] is < DatagramMark or > TracedBroadcastDatagramMark + HeadersMarkOffset)
        {
            frame = default;
            fault = datagram.IsEmpty ? FrameFault.Truncated : FrameFault.Unknown;
            return false;
        }

        var hasHeaders = datagram[0] > TracedBroadcastDatagramMark;
        var mark = hasHeaders ? datagram[0] - HeadersMarkOffset : datagram[0];
        var flags = hasHeaders ? HeadersFlag : 0;
        flags |= mark is TracedDatagramMark or TracedBroadcastDatagramMark ? TracedFlag : 0;
        flags |= mark is BroadcastDatagramMark or TracedBroadcastDatagramMark ? BroadcastFlag : 0;
        return TryReadMessage(FrameKind.Ephemeral, 0, datagram[1..], (byte)flags, out frame, out fault);
    }

    /// <summary>Takes the next refusal from the body of an acknowledgment.</summary>
    public static bool TryReadRefusal(ref ReadOnlySpan<byte> body, out Refusal refusal)
    {
        if (body.Length < RefusalBytes)
        {
            refusal = default;
            return false;
        }

        refusal = new Refusal(BinaryPrimitives.ReadUInt64BigEndian(body), (RefusalReason)body[8]);
        body = body[RefusalBytes..];
        return true;
    }

    private static Span<byte> Begin(Span<byte> destination, FrameKind kind, int length)
    {
        BinaryPrimitives.WriteUInt32BigEndian(destination, (uint)length);
        destination[LengthBytes] = (byte)kind;
        return destination[(LengthBytes + 1)..];
    }

    private static FrameKind Flagged(FrameKind kind, in TraceContext trace, bool broadcast)
    {
        var traced = trace.IsPresent ? kind | (FrameKind)TracedFlag : kind;
        return broadcast ? traced | (FrameKind)BroadcastFlag : traced;
    }

    private static int EnvelopeBytes(ReadOnlySpan<byte> topic, in TraceContext trace) => 16 + 1 + topic.Length + (trace.IsPresent ? TraceContext.Bytes : 0);

    private static void WriteEnvelope(Span<byte> fields, Guid id, ReadOnlySpan<byte> topic, in TraceContext trace)
    {
        id.TryWriteBytes(fields, bigEndian: true, out _);
        fields[16] = (byte)topic.Length;
        topic.CopyTo(fields[17..]);
        if (trace.IsPresent)
        {
            trace.Write(fields[(17 + topic.Length)..]);
        }
    }

    private static void WriteHeaders(Span<byte> fields, ReadOnlySpan<byte> headers)
    {
        BinaryPrimitives.WriteUInt16BigEndian(fields, (ushort)headers.Length);
        headers.CopyTo(fields[HeadersLengthBytes..]);
    }

    private static ReadOnlySpan<byte> WriteNumber(Span<byte> destination, FrameKind kind, ulong number)
    {
        BinaryPrimitives.WriteUInt64BigEndian(Begin(destination, kind, 1 + 8), number);
        return destination[..SmallBytesMax];
    }

    private static bool TryReadHello(ReadOnlySpan<byte> fields, out Frame frame, out FrameFault fault)
    {
        frame = default;
        if (fields.Length < HelloFieldBytes)
        {
            fault = FrameFault.Truncated;
            return false;
        }

        // A later version may send more fields; this one reads those it knows.
        var generation = BinaryPrimitives.ReadUInt64BigEndian(fields[1..]);
        fault = (fields[0], generation) switch
        {
            (not ProtocolVersion, _) => FrameFault.Unknown,
            (_, 0) => FrameFault.OutOfPlace,
            _ => FrameFault.None,
        };
        frame = new Frame
        {
            Kind = FrameKind.Hello,
            Generation = generation,
            FrameBytesMax = (int)Math.Min(BinaryPrimitives.ReadUInt32BigEndian(fields[9..]), int.MaxValue),
            Features = fields.Length > HelloFieldBytes ? (PeerFeatures)fields[HelloFieldBytes] : PeerFeatures.None,
            Clock = fields.Length >= HelloFieldBytes + 9 ? BinaryPrimitives.ReadUInt64BigEndian(fields[(HelloFieldBytes + 1)..]) : 0,
        };
        return fault == FrameFault.None;
    }

    private static bool TryReadOpen(ReadOnlySpan<byte> fields, out Frame frame, out FrameFault fault)
    {
        frame = default;
        // The length is fixed. Before a later version adds a field here, both sides must agree on it in the hello, which may grow.
        if (fields.Length != OpenFieldBytes)
        {
            fault = fields.Length < OpenFieldBytes ? FrameFault.Truncated : FrameFault.TooLong;
            return false;
        }

        var opening = new LaneOpening(
            fields[0],
            BinaryPrimitives.ReadUInt64BigEndian(fields[1..]),
            BinaryPrimitives.ReadUInt64BigEndian(fields[9..]),
            BinaryPrimitives.ReadUInt64BigEndian(fields[17..]),
            BinaryPrimitives.ReadUInt64BigEndian(fields[25..]),
            (int)Math.Min(BinaryPrimitives.ReadUInt32BigEndian(fields[33..]), int.MaxValue));
        frame = new Frame { Kind = FrameKind.Open, Opening = opening };
        var good = opening.Lane < LanesMax && opening.Generation > 0 && opening.Epoch > 0 && opening.First > 0 && opening.Window is > 0 and <= WindowMax;
        fault = good ? FrameFault.None : FrameFault.OutOfPlace;
        return good;
    }

    private static bool TryReadMessage(FrameKind kind, ulong sequence, ReadOnlySpan<byte> fields, byte flags, out Frame frame, out FrameFault fault)
    {
        frame = default;
        var isTraced = (flags & TracedFlag) != 0;
        var traceBytes = isTraced ? TraceContext.Bytes : 0;
        // 17 bytes: the id and the length of the topic.
        if (fields.Length < 17 || fields.Length < 17 + fields[16] + traceBytes)
        {
            fault = FrameFault.Truncated;
            return false;
        }

        var topic = fields.Slice(17, fields[16]);
        if (topic.IsEmpty || !System.Text.Unicode.Utf8.IsValid(topic))
        {
            fault = FrameFault.BadTopic;
            return false;
        }

        var rest = fields[(17 + topic.Length + traceBytes)..];
        ReadOnlySpan<byte> headers = default;
        if ((flags & HeadersFlag) != 0 && !TryReadHeaders(rest, out headers, out fault))
        {
            return false;
        }

        fault = FrameFault.None;
        frame = new Frame
        {
            Kind = kind,
            Sequence = sequence,
            MessageId = new Guid(fields[..16], bigEndian: true),
            Topic = topic,
            Trace = isTraced ? TraceContext.Read(fields[(17 + topic.Length)..]) : default,
            IsBroadcast = (flags & BroadcastFlag) != 0,
            Headers = headers,
            Body = rest[BytesOfHeaders(headers)..],
        };
        return true;
    }

    private static bool TryReadHeaders(ReadOnlySpan<byte> fields, out ReadOnlySpan<byte> headers, out FrameFault fault)
    {
        if (!BinaryPrimitives.TryReadUInt16BigEndian(fields, out var length) || fields.Length < HeadersLengthBytes + length)
        {
            headers = default;
            fault = FrameFault.Truncated;
            return false;
        }

        headers = fields.Slice(HeadersLengthBytes, length);
        fault = HeaderBlock.IsValid(headers) ? FrameFault.None : FrameFault.BadHeaders;
        return fault == FrameFault.None;
    }

    private static bool TryReadAcknowledge(ReadOnlySpan<byte> fields, out Frame frame, out FrameFault fault)
    {
        frame = default;
        if (fields.Length < 10)
        {
            fault = FrameFault.Truncated;
            return false;
        }

        var refusals = BinaryPrimitives.ReadUInt16BigEndian(fields[8..]);
        var body = fields[10..];
        if (refusals > RefusalsMax || body.Length != refusals * RefusalBytes)
        {
            fault = body.Length < refusals * RefusalBytes ? FrameFault.Truncated : FrameFault.TooLong;
            return false;
        }

        fault = FrameFault.None;
        frame = new Frame { Kind = FrameKind.Acknowledge, Sequence = BinaryPrimitives.ReadUInt64BigEndian(fields), Body = body };
        return true;
    }
}
