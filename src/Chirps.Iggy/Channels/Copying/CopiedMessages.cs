using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Copying;

/// <summary>Rules for sending stored messages to another server.</summary>
internal static class CopiedMessages
{
    /// <summary>Returns the partition of a message on a server that may have another number of them. The key decides, so that the message stays in order with later ones of that key.</summary>
    public static uint PartitionOf(string channel, IggyMessage message, uint former, int partitions)
        => DurableCodec.TryRead(message.UserHeaders.Span, out var header, out _) ? DurableChannels.PartitionOf(channel, header.OrderingKey ?? header.Topic, partitions) : former % (uint)partitions;

    /// <summary>Splits messages into sends. Since Iggy 0.9, the producer times in one send must be less than 2^32 microseconds apart, which is 71 minutes.</summary>
    public static IEnumerable<IggyMessage[]> Split(IEnumerable<IggyMessage> messages)
    {
        // Messages without a time get that of the send, so they are sent separately from the others.
        var send = new List<IggyMessage>();
        foreach (var message in messages)
        {
            if (send.Count > 0 && Int128.Abs((Int128)message.OriginMicroseconds - send[0].OriginMicroseconds) > int.MaxValue)
            {
                yield return [.. send];
                send.Clear();
            }

            send.Add(message);
        }

        if (send.Count > 0)
        {
            yield return [.. send];
        }
    }
}
