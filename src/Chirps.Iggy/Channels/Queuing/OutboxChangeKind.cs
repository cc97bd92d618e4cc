namespace Chirps.Iggy.Durable;

/// <summary>What happened to messages in the outbox.</summary>
public enum OutboxChangeKind
{
    /// <summary>The server has stored the messages.</summary>
    Delivered,

    /// <summary>The server rejected the messages, so they have left the outbox; see <see cref="OutboxReport.Refused"/>.</summary>
    Refused,

    /// <summary>The outbox is empty: all messages were delivered or rejected.</summary>
    Emptied,
}
