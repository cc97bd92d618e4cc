namespace Chirps.Node.Requests;

/// <summary>How a request ended.</summary>
internal enum RequestOutcome
{
    /// <summary>The node has answered.</summary>
    Answered,

    /// <summary>The handler threw.</summary>
    Failed,

    /// <summary>The node could not read the request.</summary>
    Unreadable,

    /// <summary>The node has no handler for the topic.</summary>
    NoHandler,

    /// <summary>The request was certainly not handled; see <see cref="RequestAnswer.Reason"/>.</summary>
    NotSent,

    /// <summary>There was no answer in time.</summary>
    DeadlinePassed,

    /// <summary>The node is dead, or another process has taken its place.</summary>
    NodeDead,

    /// <summary>No node of this name is known.</summary>
    UnknownNode,

    /// <summary>The node has canceled the running handler.</summary>
    Stopped,

    /// <summary>The node has answered with a null string or byte array.</summary>
    Null,

    /// <summary>The deadline would have passed, because the responder waits for the requester.</summary>
    Cycle,
}

/// <summary>The result of a request. Dispose it after use: the buffer of its message is then reused.</summary>
/// <param name="Outcome">How it ended.</param>
/// <param name="MayHaveBeenHandled">Whether a handler may have seen the request.</param>
/// <param name="Reason">Why the request was not sent or not accepted.</param>
/// <param name="Message">The received message.</param>
/// <param name="Body">The answer, or a description of the failure; a part of the message.</param>
internal readonly record struct RequestAnswer(
    RequestOutcome Outcome, bool MayHaveBeenHandled, FailureReason Reason = FailureReason.None, InboundMessage? Message = null, ReadOnlyMemory<byte> Body = default) : IDisposable
{
    /// <summary>Returns the result that a frame from the target stands for; <see langword="null"/> if it is not an answer, or of a kind that only newer nodes know.</summary>
    public static RequestAnswer? Of(InboundMessage message, in RequestFrame frame) => frame.Kind switch
    {
        RequestKind.Answer => new RequestAnswer(RequestOutcome.Answered, true, FailureReason.None, message, frame.Body),
        RequestKind.Failed when frame.Topic == RequestFrame.StoppedDetail => new RequestAnswer(RequestOutcome.Stopped, true, FailureReason.Stopping, message, frame.Body),
        RequestKind.Failed when frame.Topic == RequestFrame.NullDetail => new RequestAnswer(RequestOutcome.Null, true, FailureReason.None, message),
        RequestKind.Failed when frame.Topic == RequestFrame.CycleDetail => new RequestAnswer(RequestOutcome.Cycle, true, FailureReason.None, message, frame.Body),
        RequestKind.Failed => new RequestAnswer(RequestOutcome.Failed, true, FailureReason.None, message, frame.Body),
        RequestKind.Unreadable => new RequestAnswer(RequestOutcome.Unreadable, false, FailureReason.None, message, frame.Body),
        RequestKind.Refused => new RequestAnswer(RequestOutcome.NotSent, false, FailureReason.Stopping, message),
        _ => null,
    };

    /// <summary>Returns the result of a request whose message was not delivered, or may not have been; <see langword="null"/> if it was.</summary>
    public static RequestAnswer? OfFailedSend(in SendResult sent) => sent switch
    {
        { Outcome: Node.Outcome.Delivered } => null,
        { Outcome: Node.Outcome.Rejected, Reason: FailureReason.NoSubscriber } => new RequestAnswer(RequestOutcome.NoHandler, false, sent.Reason),
        { Outcome: Node.Outcome.Rejected, Reason: FailureReason.UnknownNode } => new RequestAnswer(RequestOutcome.UnknownNode, false, sent.Reason),
        { Outcome: Node.Outcome.Rejected, Reason: FailureReason.NodeDead } => new RequestAnswer(RequestOutcome.NodeDead, false, sent.Reason),
        { Outcome: Node.Outcome.Rejected, Reason: FailureReason.DeadlinePassed } => new RequestAnswer(RequestOutcome.DeadlinePassed, false, sent.Reason),
        { Outcome: Node.Outcome.Rejected } => new RequestAnswer(RequestOutcome.NotSent, false, sent.Reason),
        { Reason: FailureReason.NodeDead or FailureReason.PeerRestarted } => new RequestAnswer(RequestOutcome.NodeDead, true, sent.Reason),
        { Reason: FailureReason.DeadlinePassed } => new RequestAnswer(RequestOutcome.DeadlinePassed, true, sent.Reason),
        _ => new RequestAnswer(RequestOutcome.NotSent, true, sent.Reason),
    };

    public void Dispose() => Message?.Dispose();
}
