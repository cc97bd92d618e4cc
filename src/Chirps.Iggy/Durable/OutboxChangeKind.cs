namespace Chirps.Iggy.Durable;

/// <summary>What happened to messages in the outbox.</summary>
public enum OutboxChangeKind
{
    /// <summary>The server has stored the messages.</summary>
    Delivered,

    /// <summary>The server rejected the messages, and they were dropped.</summary>
    Refused,

    /// <summary>The outbox is empty: all messages were delivered or dropped.</summary>
    Emptied,
}
