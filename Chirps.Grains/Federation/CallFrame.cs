using System.Buffers.Binary;

namespace Chirps.Grains.Federation;

/// <summary>The kind of a frame.</summary>
internal enum CallFrameKind : byte
{
    /// <summary>A call: <see cref="CallBody"/>.</summary>
    Call = 1,

    /// <summary>Cancels a call: the caller no longer waits for the result. The body is empty.</summary>
    Cancel = 2,

    /// <summary>The result of a call; empty if the method returns nothing or <see langword="null"/>.</summary>
    Result = 3,

    /// <summary>The exception of a call: <see cref="CallError"/>.</summary>
    Error = 4,

    /// <summary>The reason why a call was not executed: <see cref="CallRefusal"/>.</summary>
    Refused = 5,

    /// <summary>The node that hosts a grain: see <see cref="GrainLocationCache.Write"/>.</summary>
    Location = 6,
}

/// <summary>
/// A call between clusters or a reply to one, as sent between nodes. A message can contain many frames. Documented in <c>docs/contributors/wire-format.md</c>.
/// </summary>
internal readonly ref struct CallFrame
{
    /// <summary>The length of the rest of the frame (4 bytes), the kind (1), and the number of the call (8).</summary>
    public const int HeaderBytes = 4 + 1 + 8;

    private const byte Version = 1;

    private CallFrame(CallFrameKind kind, ulong number, ReadOnlySpan<byte> body)
    {
        Kind = kind;
        Number = number;
        Body = body;
    }

    public CallFrameKind Kind { get; }

    /// <summary>The number that the caller assigned to the call.</summary>
    public ulong Number { get; }

    public ReadOnlySpan<byte> Body { get; }

    /// <summary>Returns the header of the messages that a cluster sends.</summary>
    public static byte[] Prefix(ReadOnlySpan<byte> cluster) => [Version, (byte)cluster.Length, .. cluster];

    /// <summary>Reads the header of a message.</summary>
    /// <param name="rest">The message. Afterwards, only its frames.</param>
    /// <param name="cluster">The name of the sender's cluster.</param>
    public static bool TryBegin(ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> cluster)
    {
        cluster = default;
        if (rest.Length < 2 || rest[0] != Version || rest.Length < 2 + rest[1])
        {
            return false;
        }

        cluster = rest.Slice(2, rest[1]);
        rest = rest[(2 + rest[1])..];
        return true;
    }

    public static void Write(PooledBytes output, CallFrameKind kind, ulong number, ReadOnlySpan<byte> body)
    {
        var span = output.GetSpan(HeaderBytes + body.Length);
        WriteHeader(span, kind, number, body.Length);
        body.CopyTo(span[HeaderBytes..]);
        output.Advance(HeaderBytes + body.Length);
    }

    public static void WriteHeader(Span<byte> buffer, CallFrameKind kind, ulong number, int bodyBytes)
    {
        BinaryPrimitives.WriteInt32BigEndian(buffer, HeaderBytes - 4 + bodyBytes);
        buffer[4] = (byte)kind;
        BinaryPrimitives.WriteUInt64BigEndian(buffer[5..], number);
    }

    /// <summary>Returns whether a message has exactly one frame.</summary>
    public static bool IsSingle(ReadOnlySpan<byte> message) => TryBegin(ref message, out _) && TryRead(ref message, out _) && message.IsEmpty;

    /// <summary>Reads the next frame.</summary>
    /// <returns><see langword="false"/> at the end of the message, or if the bytes are not a valid frame.</returns>
    public static bool TryRead(ref ReadOnlySpan<byte> rest, out CallFrame frame)
    {
        frame = default;
        if (!BinaryPrimitives.TryReadInt32BigEndian(rest, out var length) || length < HeaderBytes - 4 || length > rest.Length - 4)
        {
            return false;
        }

        frame = new((CallFrameKind)rest[4], BinaryPrimitives.ReadUInt64BigEndian(rest[5..]), rest[HeaderBytes..(4 + length)]);
        rest = rest[(4 + length)..];
        return true;
    }
}
