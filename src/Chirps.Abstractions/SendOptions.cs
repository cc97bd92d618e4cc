namespace Chirps;

/// <summary>Options for sending one message.</summary>
/// <param name="Deadline">How long the call may take. When the time is over, it returns what is known. <see langword="null"/>: the node's <c>Limits:ControlDeadline</c>.</param>
/// <param name="NoWait">
/// Whether to fail immediately with <see cref="SendFailure.QueueFull"/> or <see cref="SendFailure.NotConnected"/> instead of waiting for space in the queue or for a connection.
/// </param>
/// <param name="Lane">Control: the lane of the message; see <see cref="MessageLane"/>. Messages in one lane keep their order; lanes do not block each other. <see langword="null"/>: a data lane
/// chosen by the topic.</param>
/// <param name="MessageId">Control and Durable: the id of the message. Set it to be able to send the message again after <see cref="SendOutcome.Unknown"/> without a duplicate.
/// Control: the receiving node ignores a repeated id if it is among the last 4,096 such ids from this node and the receiver has not restarted. Durable: the embedded server ignores a
/// repeated id if it is among the last 65,536 ids of the partition, by default. <see langword="null"/>: a new id for each call.</param>
/// <param name="OrderingKey">Durable: messages of a channel with the same key keep their order. 1 to 255 bytes of UTF-8. Without a key, the messages of
/// <see cref="IMesh.PublishAsync"/> have no order, and other sends use their topic as the key.</param>
[GenerateSerializer, Immutable, Alias("Chirps.SendOptions")]
public sealed record SendOptions(
    [property: Id(0)] TimeSpan? Deadline = null,
    [property: Id(1)] bool NoWait = false,
    [property: Id(2)] int? Lane = null,
    [property: Id(3)] Guid? MessageId = null,
    [property: Id(4)] string? OrderingKey = null)
{
    /// <summary>
    /// The headers of the message; <see langword="null"/> for none. They count toward the size limit of its profile. A message with headers to a node before version 0.4 is rejected with
    /// <see cref="SendFailure.HeadersUnsupported"/>.
    /// </summary>
    [Id(5)]
    public MessageHeaders? Headers { get; init; }
}
