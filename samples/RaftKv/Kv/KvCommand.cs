namespace RaftKv.Kv;

/// <summary>The operation of a command.</summary>
internal enum KvOperation : byte
{
    Put = 1,
    Delete,

    /// <summary>Stores the new value if the current value is the expected one.</summary>
    Swap,
}

/// <summary>A change of the store, with a sequence number that makes it idempotent.</summary>
/// <param name="Client">The client, which sends one command at a time.</param>
/// <param name="Sequence">The number of the client's command, from 1. A repeated command keeps its number. Commands with 0 are not idempotent.</param>
/// <param name="Operation">The operation.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The new value; empty for a deletion.</param>
/// <param name="Expected">The value that a swap expects; empty for a missing key.</param>
internal sealed record KvCommand(Guid Client, ulong Sequence, KvOperation Operation, string Key, ReadOnlyMemory<byte> Value, ReadOnlyMemory<byte> Expected = default)
{
    public byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(Client.ToByteArray());
        writer.Write(Sequence);
        writer.Write((byte)Operation);
        writer.Write(Key);
        writer.Write(Value.Length);
        writer.Write(Value.Span);
        writer.Write(Expected.Span);
        return bytes.ToArray();
    }

    /// <summary>Reads the output of <see cref="Encode"/>.</summary>
    /// <returns><see langword="null"/> if the bytes are not a command.</returns>
    public static KvCommand? Decode(ReadOnlyMemory<byte> bytes)
    {
        using var stream = new MemoryStream(bytes.ToArray(), writable: false);
        using var reader = new BinaryReader(stream);
        try
        {
            var (client, sequence, operation, key) = (new Guid(reader.ReadBytes(16)), reader.ReadUInt64(), (KvOperation)reader.ReadByte(), reader.ReadString());
            var value = ReadBytes(reader);
            var expected = reader.ReadBytes((int)(stream.Length - stream.Position));
            return operation is >= KvOperation.Put and <= KvOperation.Swap ? new KvCommand(client, sequence, operation, key, value, expected) : null;
        }
        catch (Exception exception) when (exception is IOException or ArgumentException or FormatException)
        {
            return null;
        }
    }

    /// <summary>Reads a length and that many bytes. The length is checked first, so that a damaged one allocates no memory.</summary>
    public static byte[] ReadBytes(BinaryReader reader)
    {
        var length = reader.ReadInt32();
        var left = reader.BaseStream.Length - reader.BaseStream.Position;
        return length >= 0 && length <= left ? reader.ReadBytes(length) : throw new EndOfStreamException();
    }
}
