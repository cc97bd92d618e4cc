using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Stores;

/// <summary>A message that was read. It shows later whether the partition is still the same or its offsets have started again.</summary>
/// <param name="Offset">Its offset.</param>
/// <param name="StoredAt">When the store got it, in microseconds since the Unix epoch. Distinguishes it from another message at the same offset.</param>
internal sealed record ReadMark(ulong Offset, ulong StoredAt)
{
    /// <returns><see langword="null"/> if there are no messages.</returns>
    public static ReadMark? OfLast(PolledMessages messages)
    {
        var (offset, storedAt) = (0ul, 0ul);
        foreach (var message in messages)
        {
            (offset, storedAt) = (message.Offset, message.BrokerMicroseconds);
        }

        return messages.Count == 0 ? null : new ReadMark(offset, storedAt);
    }

    /// <summary>Whether the first message from this offset on can be of the same partition. If retention has removed this one, the next is at least as new.</summary>
    public bool Fits(MessageView first) => first.Offset == Offset ? first.BrokerMicroseconds == StoredAt : first.BrokerMicroseconds >= StoredAt;
}
