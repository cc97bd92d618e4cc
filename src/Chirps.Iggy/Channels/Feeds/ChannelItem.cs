using System.ComponentModel;
using Chirps.Channels.Feeds;
using Chirps.Channels.Reading;
using Chirps.Iggy.Backend;

namespace Chirps.Iggy.Channels;

/// <summary>An item read from a channel: a message or a gap.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the message.</param>
/// <param name="StoredAt">When it was stored, by the server's clock.</param>
/// <param name="Header">The metadata; the default value if another program stored the message.</param>
/// <param name="Payload">The payload.</param>
/// <param name="Positions">The next offset in each partition after this item. Do not modify it.</param>
/// <param name="Gap">Set if this is a gap instead of a message.</param>
/// <param name="Dead">Set if this is a dead letter.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ChannelItem(int Partition, ulong Offset, DateTimeOffset StoredAt, DurableHeader Header, byte[] Payload, ulong[] Positions, ChannelGap? Gap = null, DeadLetterHeaders? Dead = null)
{
    /// <summary>The size of the payload and of the sender's headers.</summary>
    internal int Bytes => Payload.Length + Header.HeaderBytes;

    /// <summary>The <see cref="PartitionPlace.Time"/> for each of the <see cref="Positions"/>. Only for the feeds of streams.</summary>
    internal ulong[]? Times { get; init; }

    /// <summary>Its partition, if it was read for a group.</summary>
    internal SharedPartition? Share { get; init; }

    /// <summary>Returns the place after this item.</summary>
    internal ChannelPlace ToPlace() => new(Positions, Times);

    /// <summary>Removes the position in a partition that the group has taken away. Earlier messages there may not have been delivered.</summary>
    internal void Forget(int partition)
    {
        if (partition < Positions.Length)
        {
            Positions[partition] = 0;
        }
    }
}
