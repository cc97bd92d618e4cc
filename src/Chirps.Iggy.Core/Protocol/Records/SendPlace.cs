namespace Chirps.Iggy.Protocol.Records;

/// <summary>The position at which the messages of a send were stored.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">Offset of the first message.</param>
public readonly record struct SendPlace(uint Partition, ulong Offset)
{
    private const int EntryBytes = 20;

    /// <summary>The offset of each message if they are not consecutive because some were already stored; otherwise <see langword="null"/>.</summary>
    public IReadOnlyList<ulong>? Offsets { get; init; }

    /// <summary>The end of the partition before the send, which tells new messages from duplicates; <see langword="null"/> if the store has not reported it.</summary>
    internal ulong? FormerEnd { get; init; }

    /// <summary>Returns the offset of a message by its index in the send.</summary>
    public ulong OffsetOf(int index) => Offsets is { } each ? each[index] : Offset + (ulong)index;

    /// <summary>Compares the positions only, so that a repeated send has the same place as the first one.</summary>
    public bool Equals(SendPlace other) => Partition == other.Partition && Offset == other.Offset && Equals(Offsets, other.Offsets);

    /// <inheritdoc />
    public override int GetHashCode() => HashCode.Combine(Partition, Offset);

    /// <summary>
    /// Appends the VSR response to a send, with one entry for each message if the offsets are not consecutive. Classic servers
    /// respond with an empty body, but the embedded server sends this response to Chirps clients in the classic dialect too.
    /// </summary>
    internal static void Write(WireBuffer buffer, uint stream, uint topic, SendPlace place)
    {
        var entries = place.Offsets?.Count ?? 1;
        buffer.WriteUInt32((uint)entries);
        for (var index = 0; index < entries; index++)
        {
            buffer.WriteUInt32(stream);
            buffer.WriteUInt32(topic);
            buffer.WriteUInt32(place.Partition);
            buffer.WriteUInt64(place.OffsetOf(index));
        }

        // An addition of the embedded server, which older clients of Chirps ignore.
        if (place.FormerEnd is { } end)
        {
            buffer.WriteUInt64(end);
        }
    }

    /// <summary>Reads the response to a send.</summary>
    /// <param name="body">The whole body.</param>
    /// <param name="place">The position of the messages, or <see langword="null"/> if the server did not report it.</param>
    /// <returns><see langword="false"/> if the body is malformed.</returns>
    internal static bool TryRead(ReadOnlySpan<byte> body, out SendPlace? place)
    {
        place = null;
        if (body.IsEmpty)
        {
            return true;
        }

        var reader = new WireReader(body);
        if (!reader.TryReadUInt32(out var count) || count == 0)
        {
            return count == 0 && reader.IsEmpty;
        }

        if (count > (uint)reader.Rest.Length / EntryBytes || !TryReadEntry(ref reader, out var first))
        {
            return false;
        }

        if (count == 1)
        {
            place = first with { FormerEnd = ReadFormerEnd(reader) };
            return true;
        }

        var offsets = new ulong[count];
        offsets[0] = first.Offset;
        for (var index = 1; index < offsets.Length && TryReadEntry(ref reader, out var next); index++)
        {
            offsets[index] = next.Offset;
        }

        place = first with { Offsets = offsets, FormerEnd = ReadFormerEnd(reader) };
        return true;
    }

    private static ulong? ReadFormerEnd(WireReader reader) => reader.TryReadUInt64(out var end) && reader.IsEmpty ? end : null;

    private static bool TryReadEntry(ref WireReader reader, out SendPlace place)
    {
        var read = reader.TryReadUInt32(out _) & reader.TryReadUInt32(out _) & reader.TryReadUInt32(out var partition) & reader.TryReadUInt64(out var offset);
        place = new SendPlace(partition, offset);
        return read;
    }
}
