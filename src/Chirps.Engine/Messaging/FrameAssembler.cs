using System.Buffers;
using System.Buffers.Binary;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;

namespace Chirps.Engine.Messaging;

/// <summary>
/// Splits the bytes of one stream into frames. Frames that are complete in the given bytes are returned in place;
/// only a frame that is split over several reads is copied. Not thread-safe.
/// </summary>
/// <param name="frameBytesMax">The longest frame accepted, without its length field. Limits the memory that a peer can make this node use.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class FrameAssembler(int frameBytesMax)
{
    /// <summary>A larger buffer is rented from the shared pool and returned once its frame was used, so that an idle stream costs little.</summary>
    private const int KeptBytesMax = 2048;

    /// <summary>Up to this size, a frame gets its whole buffer at once, if the peer has sent one as large before.</summary>
    private const int TrustedBytesMax = 256 * 1024;

    private const int SmallestBytes = 1024;

    // The start of a frame whose rest has not arrived, including its length
    // field: _held bytes of it. Empty while all received frames are complete.
    private byte[] _partial = [];
    private int _held;
    private int _trusted = SmallestBytes;

    /// <summary>The longest frame accepted, without its length field. A change applies from the next frame on.</summary>
    public int FrameBytesMax { get; set; } = frameBytesMax;

    /// <summary>The bytes stored of an incomplete frame.</summary>
    public int HeldBytes => _held;

    /// <summary>
    /// Takes the next complete frame. Call it with the same <paramref name="bytes"/> until it returns <see langword="false"/>:
    /// then they are consumed, unless <paramref name="fault"/> reports that the stream is broken.
    /// </summary>
    /// <param name="bytes">The received bytes; advanced past those consumed.</param>
    /// <param name="frame">The frame without its length field; valid until the next call.</param>
    /// <param name="fault">Why the stream is broken.</param>
    public bool TryTake(ref ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> frame, out FrameFault fault)
    {
        fault = FrameFault.None;
        frame = default;
        if (_held > 0)
        {
            return TryTakePartial(ref bytes, out frame, out fault);
        }

        // Here and not when the frame was returned: until this call the caller was reading it in this buffer.
        if (_partial.Length > KeptBytesMax)
        {
            Replace([]);
        }

        if (bytes.Length < FrameCodec.LengthBytes)
        {
            Hold(ref bytes, bytes.Length, FrameCodec.LengthBytes);
            return false;
        }

        var length = BinaryPrimitives.ReadUInt32BigEndian(bytes);
        if (length > (uint)FrameBytesMax)
        {
            fault = FrameFault.TooLong;
            return false;
        }

        var whole = FrameCodec.LengthBytes + (int)length;
        if (bytes.Length < whole)
        {
            Hold(ref bytes, bytes.Length, whole);
            return false;
        }

        frame = bytes.Slice(FrameCodec.LengthBytes, (int)length);
        bytes = bytes[whole..];
        return true;
    }

    /// <summary>
    /// Transfers the ownership of the last frame's buffer, if it is a large one, so that a large message need not be copied again.
    /// The new owner returns it to the shared pool.
    /// </summary>
    /// <param name="part">A part of the frame.</param>
    /// <param name="buffer">The array that contains it.</param>
    /// <param name="offset">The offset of the part in the array.</param>
    public bool TryGiveBuffer(ReadOnlySpan<byte> part, [NotNullWhen(true)] out byte[]? buffer, out int offset)
    {
        // A frame that arrived in one piece lies in the buffer of the transport, whose ownership cannot be transferred.
        buffer = null;
        offset = 0;
        if (_partial.Length <= KeptBytesMax || _held > 0 || !_partial.AsSpan().Overlaps(part, out offset))
        {
            return false;
        }

        buffer = _partial;
        _partial = [];
        return true;
    }

    private bool TryTakePartial(ref ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> frame, out FrameFault fault)
    {
        frame = default;
        fault = FrameFault.None;
        // The length field itself may be split. It must be complete before the length of the frame is known.
        if (_held < FrameCodec.LengthBytes)
        {
            Hold(ref bytes, Math.Min(bytes.Length, FrameCodec.LengthBytes - _held), FrameCodec.LengthBytes);
            if (_held < FrameCodec.LengthBytes)
            {
                return false;
            }
        }

        var length = BinaryPrimitives.ReadUInt32BigEndian(_partial);
        if (length > (uint)FrameBytesMax)
        {
            fault = FrameFault.TooLong;
            return false;
        }

        var whole = FrameCodec.LengthBytes + (int)length;
        Hold(ref bytes, Math.Min(bytes.Length, whole - _held), whole);
        if (_held < whole)
        {
            return false;
        }

        frame = _partial.AsSpan(FrameCodec.LengthBytes, (int)length);
        (_held, _trusted) = (0, Math.Clamp(whole, _trusted, TrustedBytesMax));
        return true;
    }

    /// <summary>Stores <paramref name="count"/> bytes of an incomplete frame.</summary>
    private void Hold(ref ReadOnlySpan<byte> bytes, int count, int whole)
    {
        var needed = _held + count;
        if (_partial.Length < needed)
        {
            Grow(needed, whole);
        }

        bytes[..count].CopyTo(_partial.AsSpan(_held));
        _held = needed;
        bytes = bytes[count..];
    }

    /// <summary>Grows with the bytes received, not with the length announced: a peer that announces much and sends little must not exhaust the memory.</summary>
    private void Grow(int needed, int whole)
    {
        var larger = Math.Max(_trusted, _partial.Length * 4);
        var size = Math.Min(whole, Math.Max(needed, larger));
        var buffer = size > KeptBytesMax ? ArrayPool<byte>.Shared.Rent(size) : new byte[size];
        _partial.AsSpan(0, _held).CopyTo(buffer);
        Replace(buffer);
    }

    private void Replace(byte[] buffer)
    {
        if (_partial.Length > KeptBytesMax)
        {
            ArrayPool<byte>.Shared.Return(_partial);
        }

        _partial = buffer;
    }
}
