namespace Chirps.Iggy.Protocol.Messages;

/// <summary>A poll response: a view of its payload, fully validated.</summary>
internal readonly ref struct PollReply
{
    /// <summary>Size of the prefix. Messages follow it, in 0.12 after a <see cref="Dialects.PartitionContext"/>. Empty responses contain the prefix too.</summary>
    public const int PrefixBytes = 16;

    /// <summary>The polled partition.</summary>
    public uint Partition { get; init; }

    /// <summary>Offset of the newest message of the partition; 0 if it is empty.</summary>
    public ulong CurrentOffset { get; init; }

    /// <summary>Number of messages.</summary>
    public uint Count { get; init; }

    /// <summary>The layout of the messages in <see cref="Area"/>.</summary>
    public MessageLayout Layout { get; init; }

    /// <summary>The encoded messages.</summary>
    public ReadOnlySpan<byte> Area { get; init; }

    /// <summary>Enumerates the messages.</summary>
    public MessageReader Messages => new(Area, Layout);

    /// <summary>Reads the prefix. The area after it is not validated.</summary>
    /// <param name="payload">The whole payload.</param>
    /// <param name="layout">The layout of the messages.</param>
    /// <param name="prefixBytes">Position of the first message.</param>
    /// <param name="reply">The response.</param>
    public static bool TryReadPrefix(ReadOnlySpan<byte> payload, MessageLayout layout, int prefixBytes, out PollReply reply)
    {
        var reader = new WireReader(payload);
        var read = reader.TryReadUInt32(out var partition) & reader.TryReadUInt64(out var currentOffset)
            & reader.TryReadUInt32(out var count) & reader.TryReadBytes((uint)(prefixBytes - PrefixBytes), out _);
        reply = new PollReply { Partition = partition, CurrentOffset = currentOffset, Count = count, Layout = layout, Area = reader.Rest };
        return read;
    }
}
