using System.Buffers;
using System.Buffers.Binary;
using System.ComponentModel;
using Chirps.Engine.Messaging;

namespace Chirps.Engine.Interest;

/// <summary>
/// Encodes and decodes the body of <see cref="FrameKind.Interest"/>, big-endian: <c>generation u64 | version u64 | flags u8 | changes</c>. A change is
/// <c>flags u8 | hash u64</c>, followed by <c>tokens u8 | wildcards u32</c> for a pattern.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class InterestCodec
{
    /// <summary>The longest frame, with its length field.</summary>
    public const int FrameBytesMax = FrameHeaderBytes + FieldBytes + (ChangesMax * PatternBytes);

    private const int ChangesMax = 1024;
    private const int FrameHeaderBytes = FrameCodec.LengthBytes + 1;
    private const int FieldBytes = 8 + 8 + 1;
    private const int TopicBytes = 1 + 8;
    private const int PatternBytes = TopicBytes + 1 + 4;

    // Of a frame.
    private const byte ResetFlag = 1;

    // Of a change.
    private const byte RemovedFlag = 1;
    private const byte PatternFlag = 2;
    private const byte TailFlag = 4;

    /// <summary>Writes an update as one frame or more.</summary>
    internal static void Write(IBufferWriter<byte> output, InterestPosition position, bool isSnapshot, ReadOnlySpan<InterestChange> changes)
    {
        var flags = isSnapshot ? ResetFlag : default;
        do
        {
            var part = changes[..Math.Min(changes.Length, ChangesMax)];
            changes = changes[part.Length..];
            var frame = output.GetSpan(FrameHeaderBytes + FieldBytes + (part.Length * PatternBytes));
            var body = frame[FrameHeaderBytes..];
            BinaryPrimitives.WriteUInt64BigEndian(body, position.Generation);
            BinaryPrimitives.WriteUInt64BigEndian(body[8..], changes.IsEmpty ? position.Version : 0);
            body[16] = flags;
            var length = FieldBytes;
            foreach (var change in part)
            {
                length += WriteChange(body[length..], change);
            }

            output.Advance(FrameCodec.WriteInterestHeader(frame, length).Length + length);
            flags = 0;
        }
        while (!changes.IsEmpty);
    }

    /// <summary>Takes the fields before the changes.</summary>
    internal static bool TryReadFields(ref ReadOnlySpan<byte> body, out InterestPosition position, out bool isReset)
    {
        (position, isReset) = (default, false);
        if (body.Length < FieldBytes || body[16] > ResetFlag)
        {
            return false;
        }

        position = new InterestPosition(BinaryPrimitives.ReadUInt64BigEndian(body), BinaryPrimitives.ReadUInt64BigEndian(body[8..]));
        isReset = body[16] == ResetFlag;
        body = body[FieldBytes..];
        return true;
    }

    /// <summary>Takes the next change.</summary>
    /// <returns><see langword="false"/> at the end, or before invalid bytes, which then remain.</returns>
    internal static bool TryReadChange(ref ReadOnlySpan<byte> body, out InterestChange change)
    {
        change = default;
        if (body.IsEmpty || body[0] > (RemovedFlag | PatternFlag | TailFlag))
        {
            return false;
        }

        var isPattern = (body[0] & PatternFlag) != 0;
        var length = isPattern ? PatternBytes : TopicBytes;
        if (body.Length < length || (isPattern && body[9] > PatternShape.TokensMax))
        {
            return false;
        }

        var shape = isPattern ? new PatternShape(body[9], BinaryPrimitives.ReadUInt32BigEndian(body[10..]), (body[0] & TailFlag) != 0) : default;
        change = new InterestChange(new InterestKey(shape, BinaryPrimitives.ReadUInt64BigEndian(body[1..])), (body[0] & RemovedFlag) != 0);
        body = body[length..];
        return true;
    }

    private static int WriteChange(Span<byte> destination, InterestChange change)
    {
        var shape = change.Key.Shape;
        destination[0] = change.IsRemoved ? RemovedFlag : default;
        BinaryPrimitives.WriteUInt64BigEndian(destination[1..], change.Key.Hash);
        if (!shape.IsPattern)
        {
            return TopicBytes;
        }

        destination[0] |= (byte)(shape.HasTail ? PatternFlag | TailFlag : PatternFlag);
        destination[9] = shape.Tokens;
        BinaryPrimitives.WriteUInt32BigEndian(destination[10..], shape.Wildcards);
        return PatternBytes;
    }
}
