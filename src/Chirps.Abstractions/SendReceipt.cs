using System.Text.Json.Serialization;

namespace Chirps;

/// <summary>What is known about a message when the send call returns.</summary>
[GenerateSerializer, Alias("Chirps.SendOutcome")]
public enum SendOutcome
{
    /// <summary>Control: the peer's node has acknowledged that it put the message into a subscriber's queue.</summary>
    Delivered,

    /// <summary>Ephemeral: passed to the transport. It is not known whether the message arrives.</summary>
    Sent,

    /// <summary>
    /// Durable: the server has stored the message, at <see cref="SendReceipt.Offset"/>, and keeps it after a crash.
    /// If an Iggy server cannot guarantee that, log event 3202 and <c>chirps channels</c> report it.
    /// </summary>
    Persisted,

    /// <summary>The message may or may not have been delivered. <see cref="SendReceipt.Reason"/> is why the wait for the acknowledgement ended. Sending
    /// again may deliver it twice, unless the caller has set <see cref="SendOptions.MessageId"/>.</summary>
    Unknown,

    /// <summary>Certainly not delivered to any subscriber; see <see cref="SendReceipt.Reason"/>. It is safe to send the message again.</summary>
    Rejected,

    /// <summary>Ephemeral: not sent; see <see cref="SendReceipt.Reason"/>.</summary>
    Dropped,

    /// <summary>Durable: the server cannot be reached. The message is on this node's disk and will be stored when the server is back, in order, even after a restart of the node.</summary>
    Queued,
}

/// <summary>Why a message was not delivered, or why that is not known.</summary>
[GenerateSerializer, Alias("Chirps.SendFailure")]
public enum SendFailure
{
    /// <summary>No failure.</summary>
    None,

    /// <summary>No member has this id.</summary>
    UnknownNode,

    /// <summary>The member is known to be dead or to have left.</summary>
    NodeDead,

    /// <summary>There is no connection to the member, and none could be opened before the deadline.</summary>
    NotConnected,

    /// <summary>The payload exceeds the limit of the profile.</summary>
    TooLarge,

    /// <summary>The queue to the peer was full, and the caller chose not to wait or the deadline passed.</summary>
    QueueFull,

    /// <summary>The peer's node has no subscriber for the topic.</summary>
    NoSubscriber,

    /// <summary>Every subscriber's queue at the peer was full.</summary>
    SubscriberFull,

    /// <summary>No backend is configured for the profile, or this node lacks the store that other members have set.</summary>
    NoRoute,

    /// <summary>This node is stopping or has left.</summary>
    Stopping,

    /// <summary>The message was sent, but no acknowledgement arrived before the deadline.</summary>
    DeadlinePassed,

    /// <summary>The member's process ended before it acknowledged the message.</summary>
    PeerRestarted,

    /// <summary>Durable: the server cannot be reached, and this node's outbox is full or cannot write to its disk.</summary>
    OutboxFull,

    /// <summary>Durable: the server rejected the message. This node's log has the reason.</summary>
    Refused,

    /// <summary>The peer's node did not deliver the message, for a reason that only a newer version of Chirps knows.</summary>
    UnknownReason,

    /// <summary>The message has headers, and the member runs a version before 0.4, which cannot read them.</summary>
    HeadersUnsupported,

    /// <summary>Durable: the server answered with an error, such as a failure of its disk, and may have stored the message.</summary>
    ServerFailed,
}

/// <summary>The result of sending a message.</summary>
/// <param name="Outcome">What is known about the message.</param>
/// <param name="MessageId">Identifies the message at the sender and the receiver. Empty if the message was rejected before it got an id.</param>
/// <param name="Reason">The reason for <see cref="SendOutcome.Rejected"/>, <see cref="SendOutcome.Dropped"/> and <see cref="SendOutcome.Unknown"/>.</param>
/// <param name="Offset">The offset of the stored message in its partition, for <see cref="SendOutcome.Persisted"/>. Iggy servers before 0.9 do not report it; the embedded server does.</param>
/// <param name="Partition">The partition that stores the message, for <see cref="SendOutcome.Persisted"/>.</param>
[GenerateSerializer, Immutable, Alias("Chirps.SendReceipt")]
public sealed record SendReceipt(
    [property: Id(0)] SendOutcome Outcome,
    [property: Id(1)] Guid MessageId,
    [property: Id(2)] SendFailure Reason = SendFailure.None,
    [property: Id(3)] ulong? Offset = null,
    [property: Id(4)] int? Partition = null)
{
    /// <summary>Whether the store already had a message with the id that the sender has set, and kept that one instead. An Iggy server does not tell.</summary>
    [Id(5), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsDuplicate { get; init; }

    /// <summary>Whether the message has reached all that its profile promises: it was delivered, sent, persisted or queued.</summary>
    [JsonIgnore]
    public bool IsAccepted => Outcome is SendOutcome.Delivered or SendOutcome.Sent or SendOutcome.Persisted or SendOutcome.Queued;

    /// <summary>Returns this receipt if <see cref="IsAccepted"/> is true.</summary>
    /// <exception cref="MeshSendException">The message was not accepted, or that is unknown.</exception>
    public SendReceipt EnsureAccepted() => IsAccepted ? this : throw new MeshSendException(this);
}

/// <summary>The result of a broadcast for one member.</summary>
/// <param name="Member">The member.</param>
/// <param name="Receipt">What is known about the member's copy of the message.</param>
[GenerateSerializer, Immutable, Alias("Chirps.MemberReceipt")]
public sealed record MemberReceipt([property: Id(0)] NodeId Member, [property: Id(1)] SendReceipt Receipt);

/// <summary>The result of a broadcast.</summary>
/// <param name="Members">One entry for each other member that was alive or suspect when the message was sent, in the order of the member list. Empty for <see cref="MessageProfile.Durable"/>.</param>
/// <param name="Stored">
/// The result of a <see cref="MessageProfile.Durable"/> broadcast, which is stored once for all members, including this node and members that are offline; <see langword="null"/> for other profiles.
/// </param>
[GenerateSerializer, Immutable, Alias("Chirps.BroadcastReceipt")]
public sealed record BroadcastReceipt([property: Id(0)] IReadOnlyList<MemberReceipt> Members, [property: Id(1)] SendReceipt? Stored = null)
{
    /// <summary>Whether the message was accepted for every member; see <see cref="SendReceipt.IsAccepted"/>.</summary>
    [JsonIgnore]
    public bool IsAccepted => Stored is not { IsAccepted: false } && Members.All(static one => one.Receipt.IsAccepted);

    /// <summary>Returns this receipt if <see cref="IsAccepted"/> is true.</summary>
    /// <exception cref="MeshSendException">The message was not accepted for a member, or that is unknown. Other members may have it.</exception>
    public BroadcastReceipt EnsureAccepted()
    {
        Stored?.EnsureAccepted();
        return Members.FirstOrDefault(static one => !one.Receipt.IsAccepted) is { } failed ? throw new MeshSendException(failed.Receipt, failed.Member) : this;
    }
}
