namespace Chirps;

/// <summary>The exception that <see cref="SendReceipt.EnsureAccepted"/> throws. Its message has the outcome, the reason, and what to do.</summary>
[GenerateSerializer, Alias("Chirps.MeshSendException")]
public sealed class MeshSendException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="receipt">The receipt of a message that was not accepted.</param>
    /// <param name="member">The member that the receipt is for, if the message went to several.</param>
    public MeshSendException(SendReceipt receipt, NodeId? member = null)
        : base(Describe(receipt ?? throw new ArgumentNullException(nameof(receipt)), member)) => (Receipt, Member) = (receipt, member);

    /// <summary>The receipt. If its outcome is <see cref="SendOutcome.Unknown"/>, the message may have been delivered.</summary>
    [Id(0)]
    public SendReceipt Receipt { get; private set; }

    /// <summary>The first member that did not accept a broadcast or an emitted message; <see langword="null"/> for other messages.</summary>
    [Id(1)]
    public NodeId? Member { get; private set; }

    private static string Describe(SendReceipt receipt, NodeId? member)
    {
        var message = member is null ? "the message" : $"the message to {member}";
        var (cause, remedy) = Explain(receipt.Reason);
        return receipt.Outcome == SendOutcome.Unknown
            ? $"Unknown ({receipt.Reason}): {message} may have been delivered. {cause} To send it again without a duplicate, use the same SendOptions.MessageId for both."
            : $"{receipt.Outcome} ({receipt.Reason}): {message} was not delivered. {cause} {remedy}";
    }

    private static (string Cause, string Remedy) Explain(SendFailure reason) => reason switch
    {
        SendFailure.UnknownNode => ("No member has this name.", "Check the name, and await IMesh.Joined before the first send."),
        SendFailure.NodeDead => ("The member has failed or left.", "Send it to another member."),
        SendFailure.NotConnected => ("There is no connection to the member.", "Try again, and check the network with 'chirps members'."),
        SendFailure.TooLarge => ("It exceeds the limit of its profile.", "Send less, use a byte stream, or raise the limit in Chirps:Limits."),
        SendFailure.QueueFull => ("The queue to the member is full.", "Send more slowly, or allow a longer deadline."),
        SendFailure.NoSubscriber => ("The member has no subscriber for the topic.", "Check the topic, or send it as Durable, which waits for a subscriber."),
        SendFailure.SubscriberFull => ("The subscriber's queue is full.", "Try again later, or raise Concurrency or Capacity of the subscription."),
        SendFailure.NoRoute => ("No backend is configured for its profile.", "Check Chirps:Routes. For a durable message, give this node the store that other members have set."),
        SendFailure.Stopping => ("This node is stopping or has left.", "Send it from another node."),
        SendFailure.DeadlinePassed => ("Its deadline has passed.", "Try again, or allow a longer deadline."),
        SendFailure.PeerRestarted => ("The member's process has ended.", "Try again."),
        SendFailure.OutboxFull => ("The durable server does not accept it now, and the outbox is full or cannot write to its disk.", "Try again later; 'chirps channels' shows their state."),
        SendFailure.Refused => ("The durable server has rejected it.", "This node's log has the reason."),
        SendFailure.ServerFailed => ("The durable server could not confirm it.", "The server's log has the reason."),
        SendFailure.HeadersUnsupported => ("It has headers, which nodes before version 0.4 cannot read.", "Upgrade the member, or send it without headers."),
        _ => ("This version of Chirps does not know the reason.", "Check the member's log."),
    };
}
