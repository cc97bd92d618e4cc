namespace Chirps;

/// <summary>What happened to durable messages in the outbox.</summary>
[GenerateSerializer, Alias("Chirps.OutboxEventKind")]
public enum OutboxEventKind
{
    /// <summary>The server has stored the messages.</summary>
    Delivered,

    /// <summary>The server rejected the messages, and they were dropped. The node's log has the reason.</summary>
    Refused,

    /// <summary>The outbox is empty: all messages were delivered or dropped.</summary>
    Emptied,
}

/// <summary>Reports what happened to messages whose receipt said <see cref="SendOutcome.Queued"/>. Published on the stream <c>ChirpsStreams.Outbox</c>.</summary>
/// <param name="Kind">What happened.</param>
/// <param name="Channel">The channel of the messages; empty for <see cref="OutboxEventKind.Emptied"/>.</param>
/// <param name="MessageIds">The ids from the receipts, in the order of sending; none for <see cref="OutboxEventKind.Emptied"/>.</param>
/// <param name="Partition">The partition that stores the messages, for <see cref="OutboxEventKind.Delivered"/>.</param>
/// <param name="Offsets">The offset of each message; empty if the server does not report offsets.</param>
/// <param name="Waiting">The number of messages left in the outbox.</param>
/// <param name="At">When it happened, by the node's clock.</param>
/// <param name="Missed">Whether earlier events were lost because the stream was too slow.</param>
[GenerateSerializer, Immutable, Alias("Chirps.OutboxEvent")]
public sealed record OutboxEvent(
    [property: Id(0)] OutboxEventKind Kind,
    [property: Id(1)] string Channel,
    [property: Id(2)] IReadOnlyList<Guid> MessageIds,
    [property: Id(3)] int? Partition,
    [property: Id(4)] IReadOnlyList<ulong> Offsets,
    [property: Id(5)] int Waiting,
    [property: Id(6)] DateTimeOffset At,
    [property: Id(7)] bool Missed);
