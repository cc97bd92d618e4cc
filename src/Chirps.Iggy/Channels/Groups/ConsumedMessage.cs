using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Groups;

/// <summary>A message of a channel as a consumer receives it.</summary>
/// <param name="Partition">Its partition.</param>
/// <param name="Offset">Its offset in the partition.</param>
/// <param name="StoredAt">When it was stored, by the server's clock.</param>
/// <param name="Id">Its id at the server.</param>
/// <param name="Header">The metadata; <see langword="null"/> if the message has no headers.</param>
/// <param name="Payload">The payload.</param>
internal sealed record ConsumedMessage(int Partition, ulong Offset, DateTimeOffset StoredAt, UInt128 Id, DurableHeader? Header, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The size of the payload and of the sender's headers.</summary>
    public int Bytes => Payload.Length + (Header?.HeaderBytes ?? 0);

    /// <summary>Whether another program has stored the message without all the headers of Chirps.</summary>
    public bool IsForeign => Header?.IsForeign != false;

    /// <summary>Names a header that was left out because it is not valid.</summary>
    public string? InvalidHeader { get; init; }

    /// <summary>Copies the messages of a poll.</summary>
    public static List<ConsumedMessage> AllOf(int partition, PolledMessages polled, SparePayloads? spare = null)
    {
        var messages = new List<ConsumedMessage>(polled.Count);
        foreach (var message in polled)
        {
            string? invalid = null;
            DurableHeader? header = message.UserHeaders.IsEmpty ? null : DurableCodec.ReadEach(message.UserHeaders, out _, out invalid);
            var payload = spare?.Copy(message.Payload) ?? message.Payload.ToOwnArray();
            messages.Add(new ConsumedMessage(partition, message.Offset, IggyTime.ToInstant(message.BrokerMicroseconds), message.Id, header, payload) { InvalidHeader = invalid });
        }

        return messages;
    }
}
