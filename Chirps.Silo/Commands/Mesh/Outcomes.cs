namespace Chirps.Silo.Commands.Mesh;

/// <summary>Explains outcomes and reasons, and tells which outcomes are successes.</summary>
internal static class Outcomes
{
    /// <summary>Whether an outcome is a success. <c>Queued</c> is one: the message is on disk and will be stored.</summary>
    public static bool IsGood(SendOutcome outcome) => outcome is SendOutcome.Delivered or SendOutcome.Sent or SendOutcome.Persisted or SendOutcome.Queued;

    /// <summary>Whether all outcomes are successes. An outcome may include its reason: <c>Rejected:TooLarge</c>.</summary>
    public static bool AreGood(IEnumerable<string> outcomes)
        => outcomes.All(outcome => Enum.TryParse<SendOutcome>(outcome.Split(':')[0], out var parsed) && IsGood(parsed));

    /// <summary>Returns the color of an outcome, which is always shown with its name.</summary>
    public static string Color(SendOutcome outcome)
    {
        if (IsGood(outcome))
        {
            return "green";
        }

        return outcome == SendOutcome.Unknown ? "yellow" : "red";
    }

    /// <summary>Returns a clause that says what is known about the message.</summary>
    public static string Meaning(SendReceipt receipt) => (receipt.Outcome, receipt.Reason) switch
    {
        (SendOutcome.Delivered, _) => "queued for a subscriber on the member",
        (SendOutcome.Sent, _) => "handed to the transport; its arrival is not confirmed",
        (SendOutcome.Persisted, _) when receipt.IsDuplicate => "the server already had a message with this id, and kept that one",
        (SendOutcome.Persisted, _) => "stored by the server",
        (SendOutcome.Queued, _) => "saved on the node's disk until the server accepts it",
        (_, SendFailure.UnknownNode) => "no member has this name; see: chirps members",
        (_, SendFailure.NodeDead) => "the member is dead or has left; see: chirps members",
        (_, SendFailure.NotConnected) => "could not connect to the member in time",
        (_, SendFailure.TooLarge) => "the message exceeds the size limit of its profile (Chirps:Limits)",
        (_, SendFailure.QueueFull) => "the queue to the member is full",
        (_, SendFailure.NoSubscriber) => "the topic has no subscriber on the member",
        (_, SendFailure.SubscriberFull) => "the queues of all subscribers on the member are full",
        (_, SendFailure.NoRoute) => "the node has no backend for the profile (Chirps:Routes), or lacks the store that other members have set",
        (_, SendFailure.Stopping) => "the node has left the mesh or is stopping",
        (_, SendFailure.DeadlinePassed) => "not acknowledged in time; it may have arrived",
        (_, SendFailure.PeerRestarted) => "the member restarted; the message may have arrived before",
        (_, SendFailure.OutboxFull) => "the server does not accept it now, and the node's outbox is full or cannot write to its disk",
        (_, SendFailure.Refused) => "the server refused it; the node's log says why",
        (_, SendFailure.ServerFailed) => "the server failed, and may have stored it; the server's log says why",
        (_, SendFailure.UnknownReason) => "the member refused it for a reason that this version does not know",
        (_, SendFailure.HeadersUnsupported) => "it has headers, which nodes before version 0.4 cannot read; see: chirps members",
        _ => "it may or may not have arrived",
    };
}
