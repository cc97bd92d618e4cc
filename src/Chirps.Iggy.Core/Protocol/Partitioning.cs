using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;

namespace Chirps.Iggy.Protocol;

/// <summary>Determines which partition of a topic a send goes to.</summary>
public readonly struct Partitioning
{
    private readonly ReadOnlyMemory<byte> _value;
    private readonly uint _partition;
    private readonly PartitioningKind _kind;

    private Partitioning(PartitioningKind kind, uint partition, ReadOnlyMemory<byte> value)
    {
        _kind = kind;
        _partition = partition;
        _value = value;
    }

    /// <summary>Uses the partitions in turn. All messages of a request go to the same partition.</summary>
    public static Partitioning Balanced { get; } = new(PartitioningKind.Balanced, 0, default);

    /// <summary>How the partition is chosen. The default value is balanced.</summary>
    public PartitioningKind Kind => _kind == 0 ? PartitioningKind.Balanced : _kind;

    /// <summary>The partition to send to; unused for other kinds.</summary>
    public uint Partition => _partition;

    /// <summary>The key; empty for other kinds.</summary>
    public ReadOnlyMemory<byte> Key => _value;

    /// <summary>Sends to a specific partition.</summary>
    /// <param name="partition">The partition number, starting at 0.</param>
    public static Partitioning To(uint partition) => new(PartitioningKind.Partition, partition, default);

    /// <summary>Chooses the partition by a key. Equal keys go to the same partition as long as the number of partitions does not change.</summary>
    /// <param name="key">The key, 1 to 255 bytes. The memory is not copied.</param>
    /// <exception cref="ArgumentException">The key is empty or too long.</exception>
    public static Partitioning ByKey(ReadOnlyMemory<byte> key)
        => key.Length is > 0 and <= IggyLimits.NameBytesMax
            ? new Partitioning(PartitioningKind.Key, 0, key)
            : throw new ArgumentException($"A key must have 1 to {IggyLimits.NameBytesMax} bytes.", nameof(key));

    /// <summary>Chooses the partition by a text key, encoded in UTF-8.</summary>
    /// <param name="key">1 to 255 bytes.</param>
    /// <exception cref="ArgumentException">The key is empty or too long.</exception>
    public static Partitioning ByKey(string key) => ByKey(Encoding.UTF8.GetBytes(key));

    /// <summary>Returns the partition of a key, calculated like Iggy's servers do.</summary>
    /// <param name="key">The key.</param>
    /// <param name="partitions">The number of partitions of the topic, at least one.</param>
    /// <returns>The partition number.</returns>
    public static uint PartitionOf(ReadOnlySpan<byte> key, uint partitions) => XxHash32.HashToUInt32(key) % partitions;

    internal void Write(WireBuffer buffer)
    {
        buffer.WriteByte((byte)Kind);
        switch (Kind)
        {
            case PartitioningKind.Partition:
                buffer.WriteByte(sizeof(uint));
                buffer.WriteUInt32(_partition);
                break;
            case PartitioningKind.Key:
                buffer.WriteShortBytes(_value.Span);
                break;
            default:
                buffer.WriteByte(0);
                break;
        }
    }

    /// <summary>Reads a partitioning and copies its key.</summary>
    internal static bool TryRead(ref WireReader reader, out Partitioning partitioning)
    {
        partitioning = Balanced;
        if (!reader.TryReadByte(out var kind) || !reader.TryReadByte(out var length) || !reader.TryReadBytes(length, out var value))
        {
            return false;
        }

        switch ((PartitioningKind)kind)
        {
            case PartitioningKind.Balanced:
                return length == 0;
            case PartitioningKind.Partition when length == sizeof(uint):
                partitioning = To(BinaryPrimitives.ReadUInt32LittleEndian(value));
                return true;
            case PartitioningKind.Key when length > 0:
                partitioning = ByKey(value.ToArray());
                return true;
            default:
                return false;
        }
    }
}
