using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Chirps.SignalR.Remote;

/// <summary>Writes and reads frames: the kind, then the fields in their order. Each text, list and message begins with its length in 4 bytes, little-endian.</summary>
/// <remarks>Texts are UTF-16, because UTF-8 would merge names that differ in an unpaired surrogate. Readers ignore bytes after the last field, so later versions can add fields.</remarks>
internal static class FrameCodec
{
    public static byte[] Write(Frame frame)
    {
        var textBytes = SizeOf(frame.Target) + SizeOf(frame.CallId) + SizeOf(frame.Text);
        var excludedBytes = sizeof(int) + frame.Excluded.Sum(SizeOf);
        var messageBytes = sizeof(int) + frame.Message.Sum(static form => SizeOf(form.ProtocolName) + sizeof(int) + form.Serialized.Length);
        var bytes = new byte[1 + textBytes + excludedBytes + messageBytes];
        bytes[0] = (byte)frame.Kind;
        var writer = new Writer(bytes.AsSpan(1));
        writer.Text(frame.Target);
        writer.Text(frame.CallId);
        writer.Text(frame.Text);
        writer.Length(frame.Excluded.Count);
        foreach (var connectionId in frame.Excluded)
        {
            writer.Text(connectionId);
        }

        writer.Length(frame.Message.Length);
        foreach (var form in frame.Message)
        {
            writer.Text(form.ProtocolName);
            writer.Bytes(form.Serialized.Span);
        }

        return bytes;
    }

    /// <summary>Returns a frame whose messages point into the bytes; <see langword="null"/> if they are not a frame.</summary>
    public static Frame? Read(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.IsEmpty || !Enum.IsDefined((FrameKind)bytes.Span[0]))
        {
            return null;
        }

        var reader = new Reader(bytes[1..]);
        var (target, callId, text) = (reader.Text(), reader.Text(), reader.Text());
        var excluded = new string[reader.Length(itemBytesMin: sizeof(int))];
        for (var index = 0; index < excluded.Length; index++)
        {
            excluded[index] = reader.Text();
        }

        var message = new SerializedMessage[reader.Length(itemBytesMin: 2 * sizeof(int))];
        for (var index = 0; index < message.Length; index++)
        {
            message[index] = new SerializedMessage(reader.Text(), reader.Bytes());
        }

        return reader.HasFailed ? null : new Frame((FrameKind)bytes.Span[0], target) { CallId = callId, Text = text, Excluded = excluded, Message = message };
    }

    private static int SizeOf(string text) => sizeof(int) + (text.AsSpan().Length * sizeof(char));

    private ref struct Writer(Span<byte> bytes)
    {
        private Span<byte> _rest = bytes;

        public void Length(int length)
        {
            BinaryPrimitives.WriteInt32LittleEndian(_rest, length);
            _rest = _rest[sizeof(int)..];
        }

        public void Bytes(scoped ReadOnlySpan<byte> value)
        {
            Length(value.Length);
            value.CopyTo(_rest);
            _rest = _rest[value.Length..];
        }

        public void Text(string text) => Bytes(MemoryMarshal.AsBytes(text.AsSpan()));
    }

    private struct Reader(ReadOnlyMemory<byte> bytes)
    {
        private ReadOnlyMemory<byte> _rest = bytes;

        public bool HasFailed { get; private set; }

        public int Length(int itemBytesMin)
        {
            if (!BinaryPrimitives.TryReadUInt32LittleEndian(_rest.Span, out var length) || length > (_rest.Length - sizeof(int)) / itemBytesMin)
            {
                HasFailed = true;
                return 0;
            }

            _rest = _rest[sizeof(int)..];
            return (int)length;
        }

        public ReadOnlyMemory<byte> Bytes()
        {
            var length = Length(itemBytesMin: 1);
            var value = _rest[..length];
            _rest = _rest[length..];
            return value;
        }

        public string Text() => new(MemoryMarshal.Cast<byte, char>(Bytes().Span));
    }
}
