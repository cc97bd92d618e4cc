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
}

/// <summary>The result of a request. Dispose it after use: the buffer of its message is then reused.</summary>
/// <param name="Outcome">How it ended.</param>
/// <param name="MayHaveBeenHandled">Whether a handler may have seen the request.</param>
/// <param name="Reason">Why the request was not sent or not accepted.</param>
/// <param name="Message">The received message.</param>
/// <param name="Body">The answer, or a description of the failure; a part of the message.</param>
internal readonly record struct RequestAnswer(RequestOutcome Outcome, bool MayHaveBeenHandled, FailureReason Reason = FailureReason.None, InboundMessage? Message = null, ReadOnlyMemory<byte> Body = default) : IDisposable
{
    public void Dispose() => Message?.Dispose();
}
