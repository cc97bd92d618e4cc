using Chirps.Iggy.Channels;

namespace Chirps.Grains.DurableStream;

/// <summary>A message as subscribers see it, with its position in the channel.</summary>
internal readonly record struct DurableMessage(DurableEntry Entry, DurableToken At, ChannelItem Item)
{
    public static DurableMessage Of(ChannelItem item, string? reader) => new(
        new DurableEntry(
            item.Payload,
            item.Header.Topic,
            item.Header.OrderingKey,
            item.Header.MessageId,
            item.Header.Sender.IsDefault ? default : new NodeId(item.Header.Sender.ToString()),
            item.Partition,
            item.Offset,
            item.StoredAt,
            item.Dead is { } dead ? new DurableDeadLetter(dead.Reason, dead.Channel, dead.Partition, dead.Offset, dead.Subscription) : null)
        {
            Headers = item.Header.Headers.ToHeaders(),
        },
        DurableToken.Delivered(item.Partition, item.Offset, item.Positions, reader, item.Times),
        item);
}
