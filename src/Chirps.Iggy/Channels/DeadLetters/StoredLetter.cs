using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.DeadLetters;

/// <summary>A message of a dead-letter channel that can be resent.</summary>
/// <param name="Item">The message.</param>
/// <param name="Header">Its header.</param>
/// <param name="Report">What operators see. Its id is also that of the resent copy, and is the same each time that the dead letter is stored or read.</param>
internal sealed record StoredLetter(ReplayItem Item, DurableHeader Header, DeadLetterReport Report)
{
    /// <summary>Stands for the origin of a message that has no headers of a dead letter.</summary>
    private static readonly DeadLetterHeaders _unknown = new("", "", DeadLetterHeaders.NoPartition, 0, "");

    /// <returns><see langword="null"/> for a gap, and for a message that another program has stored there.</returns>
    public static StoredLetter? Of(ReplayItem item, MemberId self)
    {
        if (item is { Header: null, Dead: null })
        {
            return null;
        }

        // A dead letter of chirps-durable has no header of Chirps if another program has stored its message.
        var dead = item.Dead ?? _unknown;
        var header = item.Header ?? new DurableHeader(DurableCodec.MessageIdOf(dead.IdOf(0)), self, dead.Channel, default);
        var id = DurableCodec.MessageIdOf(dead.IdOf(DurableCodec.IdOf(header.StoredId)));
        var reader = item.Dead is null ? header.Sender.ToString() : dead.Target ?? dead.Subscription;
        return new StoredLetter(item, header, new DeadLetterReport(id, header.MessageId, item.StoredAt, reader, item.Payload)
        {
            Key = header.ChosenKey,
            Headers = HeaderBlock.Decode(header.Headers),
            Reason = item.Dead?.Reason,
            Node = dead.Consumer,
            Attempts = dead.Attempts,
            Error = dead.Error,
            StackTrace = dead.StackTrace,
        });
    }
}
