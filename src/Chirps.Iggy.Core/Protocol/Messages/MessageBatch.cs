using System.Buffers.Binary;
using System.IO.Hashing;

namespace Chirps.Iggy.Protocol.Messages;

/// <summary>A batch of messages in the VSR layout: a 256-byte header, then frames of a 48-byte header, payload and user headers.</summary>
/// <param name="BaseOffset">The offset that the deltas of the frames are added to.</param>
/// <param name="BrokerMicroseconds">When the broker stored the batch.</param>
/// <param name="OriginMicroseconds">The producer time that the deltas of the frames are added to.</param>
/// <param name="Length">Size of the batch including its header.</param>
/// <param name="Count">Number of frames.</param>
internal readonly record struct MessageBatch(ulong BaseOffset, ulong BrokerMicroseconds, ulong OriginMicroseconds, int Length, uint Count)
{
    /// <summary>Size of a batch header.</summary>
    public const int HeaderBytes = 256;

    /// <summary>Size of a frame header.</summary>
    public const int FrameHeaderBytes = 48;

    // The header of a batch:                          The header of a frame in it:
    //    0  partition u64     32  length u64             0  checksum u64             28  producer time u32, delta to the batch's
    //    8  base offset u64   40  checksum u64           8  id u128                  32  length of the user headers u32
    //   16  broker time u64   48  number of frames u32  24  offset u32, delta to     36  length of the payload u32
    //   24  producer time u64 52  flags u8                  the batch's              40  reserved u64, 0
    private const int BaseOffsetAt = 8;
    private const int BrokerAt = 16;
    private const int OriginAt = 24;
    private const int LengthAt = 32;
    private const int ChecksumAt = 40;
    private const int CountAt = 48;
    private const int ProducerAt = 52;
    private const int FrameIdAt = 8;
    private const int FrameOffsetAt = 24;
    private const int FrameOriginAt = 28;
    private const int FrameHeadersLengthAt = 32;
    private const int FramePayloadLengthAt = 36;
    private const int SummedHeaderBytes = 44;

    /// <summary>Reads the batch header at the start of a span that must contain the whole batch.</summary>
    public static bool TryReadHeader(ReadOnlySpan<byte> bytes, out MessageBatch batch)
    {
        batch = default;
        if (bytes.Length < HeaderBytes)
        {
            return false;
        }

        var length = BinaryPrimitives.ReadUInt64LittleEndian(bytes[LengthAt..]);
        if (length < HeaderBytes || length > (ulong)bytes.Length)
        {
            return false;
        }

        batch = new MessageBatch(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[BaseOffsetAt..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[BrokerAt..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[OriginAt..]),
            (int)length,
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[CountAt..]));
        return true;
    }

    /// <summary>Whether a complete batch names an idempotent producer, whose resent batches must be stored only once (0.12).</summary>
    public static bool HasProducer(ReadOnlySpan<byte> batch) => (batch[ProducerAt] & 1) != 0;

    /// <summary>Reads the frame at the start of a span.</summary>
    /// <param name="bytes">The frame and any bytes after it.</param>
    /// <param name="size">Size of the frame.</param>
    /// <param name="message">The message; its checksum is not verified.</param>
    /// <returns>Ok, or the first error found.</returns>
    public IggyStatus TryReadFrame(ReadOnlySpan<byte> bytes, out int size, out MessageView message)
    {
        size = 0;
        message = default;
        if (bytes.Length < FrameHeaderBytes)
        {
            return IggyStatus.TooSmallMessage;
        }

        var headersLength = BinaryPrimitives.ReadUInt32LittleEndian(bytes[FrameHeadersLengthAt..]);
        var payloadLength = BinaryPrimitives.ReadUInt32LittleEndian(bytes[FramePayloadLengthAt..]);
        if (payloadLength > IggyLimits.PayloadBytesMax)
        {
            return IggyStatus.PayloadTooBig;
        }

        if (headersLength > IggyLimits.UserHeadersBytesMax)
        {
            return IggyStatus.HeadersTooBig;
        }

        if ((uint)(bytes.Length - FrameHeaderBytes) < payloadLength + headersLength)
        {
            return IggyStatus.InvalidMessagesSize;
        }

        size = FrameHeaderBytes + (int)payloadLength + (int)headersLength;
        message = new MessageView
        {
            Checksum = BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            Id = BinaryPrimitives.ReadUInt128LittleEndian(bytes[FrameIdAt..]),
            Offset = unchecked(BaseOffset + BinaryPrimitives.ReadUInt32LittleEndian(bytes[FrameOffsetAt..])),
            BrokerMicroseconds = BrokerMicroseconds,
            OriginMicroseconds = unchecked(OriginMicroseconds + BinaryPrimitives.ReadUInt32LittleEndian(bytes[FrameOriginAt..])),
            Payload = bytes.Slice(FrameHeaderBytes, (int)payloadLength),
            UserHeaders = bytes.Slice(FrameHeaderBytes + (int)payloadLength, (int)headersLength),
        };
        return IggyStatus.Ok;
    }

    /// <summary>Computes the checksum of a complete frame, over everything after the checksum field.</summary>
    public static ulong FrameChecksum(ReadOnlySpan<byte> frame) => XxHash3.HashToUInt64(frame[FrameIdAt..]);

    /// <summary>Appends a frame and computes its checksum.</summary>
    /// <param name="buffer">The buffer to append to.</param>
    /// <param name="message">The message.</param>
    /// <param name="offsetDelta">Its offset relative to the base offset.</param>
    /// <param name="originDelta">Its producer time relative to the batch's.</param>
    public static void WriteFrame(WireBuffer buffer, in MessageView message, uint offsetDelta, uint originDelta)
    {
        var frame = buffer.Take(FrameHeaderBytes + message.Payload.Length + message.UserHeaders.Length);
        frame[..FrameHeaderBytes].Clear();
        BinaryPrimitives.WriteUInt128LittleEndian(frame[FrameIdAt..], message.Id);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[FrameOffsetAt..], offsetDelta);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[FrameOriginAt..], originDelta);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[FrameHeadersLengthAt..], (uint)message.UserHeaders.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[FramePayloadLengthAt..], (uint)message.Payload.Length);
        message.Payload.CopyTo(frame[FrameHeaderBytes..]);
        message.UserHeaders.CopyTo(frame[(FrameHeaderBytes + message.Payload.Length)..]);
        BinaryPrimitives.WriteUInt64LittleEndian(frame, FrameChecksum(frame));
    }

    /// <summary>Appends a batch header. <see cref="Finish"/> fills in length, count and checksum.</summary>
    public static void WriteHeader(WireBuffer buffer, uint partition, ulong baseOffset, ulong brokerMicroseconds, ulong originMicroseconds)
    {
        var header = buffer.Take(HeaderBytes);
        header.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(header, partition);
        BinaryPrimitives.WriteUInt64LittleEndian(header[BaseOffsetAt..], baseOffset);
        BinaryPrimitives.WriteUInt64LittleEndian(header[BrokerAt..], brokerMicroseconds);
        BinaryPrimitives.WriteUInt64LittleEndian(header[OriginAt..], originMicroseconds);
    }

    /// <summary>Fills in the length, count and checksum of a batch after its last frame.</summary>
    public static void Finish(WireBuffer buffer, int start, uint count)
    {
        var batch = buffer.Written(start);
        BinaryPrimitives.WriteUInt64LittleEndian(batch[LengthAt..], (ulong)batch.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(batch[CountAt..], count);
        BinaryPrimitives.WriteUInt64LittleEndian(batch[ChecksumAt..], ChecksumOf(batch, count));
    }

    /// <summary>Whether every frame of a well-formed batch matches its checksum.</summary>
    public bool FramesMatch(ReadOnlySpan<byte> bytes)
    {
        for (var frames = bytes[HeaderBytes..Length]; !frames.IsEmpty;)
        {
            _ = TryReadFrame(frames, out var size, out var message);
            if (message.Checksum != FrameChecksum(frames[..size]))
            {
                return false;
            }

            frames = frames[size..];
        }

        return true;
    }

    /// <summary>Whether a well-formed batch matches its batch checksum.</summary>
    public bool Matches(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadUInt64LittleEndian(bytes[ChecksumAt..]) == ChecksumOf(bytes[..Length], Count);

    // The checksum covers the count right after the length, although the count follows the checksum in the header.
    private static ulong ChecksumOf(ReadOnlySpan<byte> batch, uint count)
    {
        var bytes = SummedHeaderBytes + (sizeof(ulong) * (int)count);
        var rented = FramePool.Rent(bytes);
        var summed = rented.AsSpan(0, bytes);
        batch[..ChecksumAt].CopyTo(summed);
        BinaryPrimitives.WriteUInt32LittleEndian(summed[ChecksumAt..], count);
        var sums = summed[SummedHeaderBytes..];
        for (var frames = batch[HeaderBytes..]; !frames.IsEmpty; sums = sums[sizeof(ulong)..])
        {
            frames[..sizeof(ulong)].CopyTo(sums);
            var size = FrameHeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(frames[FrameHeadersLengthAt..]) + BinaryPrimitives.ReadInt32LittleEndian(frames[FramePayloadLengthAt..]);
            frames = frames[size..];
        }

        var checksum = XxHash3.HashToUInt64(summed);
        FramePool.Return(rented);
        return checksum;
    }
}
