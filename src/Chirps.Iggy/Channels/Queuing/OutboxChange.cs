namespace Chirps.Iggy.Durable;

/// <summary>Reports what happened to messages whose receipt said <c>Queued</c>.</summary>
/// <param name="Kind">What happened.</param>
/// <param name="Channel">The channel; empty for <see cref="OutboxChangeKind.Emptied"/>.</param>
/// <param name="MessageIds">The ids of the messages, in order; none for <see cref="OutboxChangeKind.Emptied"/>.</param>
/// <param name="Partition">The partition that stores the messages.</param>
/// <param name="Offsets">The offset of each message; empty if the server does not report offsets.</param>
/// <param name="Waiting">The number of messages left in the outbox.</param>
/// <param name="At">When it happened, by this node's clock.</param>
/// <param name="Missed">Whether earlier changes were lost because the queue of this watcher was full.</param>
public sealed record OutboxChange(
    OutboxChangeKind Kind,
    string Channel,
    IReadOnlyList<Guid> MessageIds,
    int? Partition,
    IReadOnlyList<ulong> Offsets,
    int Waiting,
    DateTimeOffset At,
    bool Missed = false);
