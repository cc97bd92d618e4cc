using Chirps.Engine.Messaging;

namespace Chirps.Node;

/// <summary>The delivery guarantee of a message.</summary>
public enum Profile : byte
{
    /// <summary>Ordered and acknowledged. Waits for a connection or room.</summary>
    Control,

    /// <summary>Best effort. Never waits.</summary>
    Ephemeral,

    /// <summary>Stored and replayable.</summary>
    Durable,
}

/// <summary>What is known about a message when its send completes.</summary>
public enum Outcome : byte
{
    /// <summary>The target node has put the message into a subscriber's queue.</summary>
    Delivered,

    /// <summary>The message was handed to the transport.</summary>
    Sent,

    /// <summary>The message is stored at the returned offset, and survives a crash of the server. Event 3202 is logged if an Iggy server cannot guarantee that.</summary>
    Persisted,

    /// <summary>The message may or may not have arrived.</summary>
    Unknown,

    /// <summary>The message was certainly not delivered.</summary>
    Rejected,

    /// <summary>A best-effort message that was dropped.</summary>
    Dropped,

    /// <summary>A Durable message that is kept on this node's disk until the server can be reached.</summary>
    Queued,
}

/// <summary>The reason why a message was not delivered, or may not have been.</summary>
public enum FailureReason : byte
{
    /// <summary>No failure.</summary>
    None,

    /// <summary>The target is not a known member.</summary>
    UnknownNode,

    /// <summary>The target is dead or has left.</summary>
    NodeDead,

    /// <summary>There was no connection in time.</summary>
    NotConnected,

    /// <summary>The payload exceeds the limit of the profile.</summary>
    TooLarge,

    /// <summary>There was no room in time, or none at once for a caller that did not want to wait.</summary>
    QueueFull,

    /// <summary>The target node has no subscriber for the topic.</summary>
    NoSubscriber,

    /// <summary>The queues of all subscribers at the target node were full.</summary>
    SubscriberFull,

    /// <summary>No route leads to a backend for the profile.</summary>
    NoRoute,

    /// <summary>This node is stopping or has left.</summary>
    Stopping,

    /// <summary>The message was sent, but not acknowledged in time.</summary>
    DeadlinePassed,

    /// <summary>The message was sent to a process of the target that no longer runs.</summary>
    PeerRestarted,

    /// <summary>The server is unreachable, and the outbox is full or cannot write to its disk.</summary>
    OutboxFull,

    /// <summary>The server refused the message.</summary>
    Refused,

    /// <summary>The target node did not deliver the message, for a reason that only a newer version knows.</summary>
    UnknownReason,

    /// <summary>The message has headers, and the target runs a version before 0.4, which cannot read them.</summary>
    HeadersUnsupported,

    /// <summary>The server answered with an error, such as a failure of its disk, and may have stored the message.</summary>
    ServerFailed,
}

/// <summary>The result of a send.</summary>
/// <param name="Outcome">What is known about the message.</param>
/// <param name="MessageId">The id of the message. The receiver sees the same one.</param>
/// <param name="Reason">Why the message was not delivered, or may not have been.</param>
/// <param name="Offset">The offset of the stored message in its partition.</param>
/// <param name="Partition">The partition in which the message is stored.</param>
public readonly record struct SendResult(Outcome Outcome, Guid MessageId, FailureReason Reason = FailureReason.None, ulong? Offset = null, int? Partition = null)
{
    /// <summary>Whether the store already had a message with the id that the sender has set, and kept that one instead. An Iggy server does not tell.</summary>
    public bool IsDuplicate { get; init; }

    internal static SendResult Rejected(FailureReason reason, Guid id = default) => new(Outcome.Rejected, id, reason);

    internal static SendResult Dropped(FailureReason reason, Guid id = default) => new(Outcome.Dropped, id, reason);
}

/// <summary>Settings for the send of one message. By default, the settings of the node apply.</summary>
/// <param name="Deadline">How long a Control send may take; <see langword="null"/> for <see cref="LimitOptions.ControlDeadline"/>.</param>
/// <param name="NoWait">Whether to fail at once instead of waiting for room or a connection.</param>
/// <param name="Lane">Control: the lane, 0 urgent, 1 bulk, 2 and up data; <see langword="null"/> for the data lane of the topic.</param>
/// <param name="MessageId">Control: the id of the message, for callers that may resend it after <see cref="Outcome.Unknown"/>. The peer delivers a message
/// only once if its id is among the last 4,096 such ids from this node. Durable: the server stores a message only once while it
/// remembers the id. <see langword="null"/>: the node generates an id.</param>
/// <param name="OrderingKey">Durable: messages with equal keys keep their order, 1 to 255 bytes of UTF-8; <see langword="null"/> for the topic.</param>
public readonly record struct SendSettings(TimeSpan? Deadline = null, bool NoWait = false, int? Lane = null, Guid? MessageId = null, string? OrderingKey = null)
{
    /// <summary>The trace context of the message; set by the node.</summary>
    internal TraceContext Trace { get; init; }

    /// <summary>The headers of the message, as a valid <see cref="HeaderBlock"/> that is never modified; <see langword="null"/> for none.</summary>
    internal byte[]? Headers { get; init; }

    /// <summary>The topic that traces show for a message of an internal topic; <see langword="null"/>: the message is not traced.</summary>
    internal string? TracedTopic { get; init; }

    /// <summary>The id of a broadcast or an emitted message, which is the same at all nodes; set by the node.</summary>
    internal Guid? BroadcastId { get; init; }

    /// <summary>Whether the target has asked for the message, and so need not be a present member. A process that starts, or returns from a pause, can ask before it is one.</summary>
    internal bool IsAnswer { get; init; }

    /// <summary>Control: whether the code that awaits the send continues on the transport's thread, where the acknowledgement arrives, instead of the thread pool.</summary>
    /// <remarks>Saves a thread switch, which on a busy machine takes longer than the message. All connections of the node wait for that code, so it must be short and never block.</remarks>
    public bool ContinuesInline { get; init; }
}
