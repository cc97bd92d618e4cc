namespace Chirps;

/// <summary>Why a request got no reply.</summary>
[GenerateSerializer, Alias("Chirps.MeshRequestFailure")]
public enum MeshRequestFailure
{
    /// <summary>No reply was received before the deadline, or none could be, because responders wait for each other.</summary>
    DeadlinePassed,

    /// <summary>The node does not answer the topic.</summary>
    NoHandler,

    /// <summary>The handler threw; see <see cref="MeshRequestException.HandlerError"/>.</summary>
    HandlerFailed,

    /// <summary>The request or the reply could not be deserialized.</summary>
    Unreadable,

    /// <summary>The node died, left or restarted. With <see cref="SendFailure.Stopping"/> as the reason, it has stopped its responder during the request.</summary>
    NodeDead,

    /// <summary>The request was not sent or not accepted; see <see cref="MeshRequestException.Reason"/>.</summary>
    NotSent,

    /// <summary>As far as this node knows, the mesh has never had a node of this name.</summary>
    UnknownNode,
}

/// <summary>The exception that is thrown when a request gets no reply.</summary>
[GenerateSerializer, Alias("Chirps.MeshRequestException")]
public sealed class MeshRequestException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message.</param>
    /// <param name="failure">The reason.</param>
    /// <param name="mayHaveBeenHandled">Whether a handler may have processed the request.</param>
    /// <param name="node">The member that was asked; the default value if there was none.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="reason">Why the request was not sent.</param>
    /// <param name="handlerError">The type of the exception that the handler threw.</param>
    public MeshRequestException(string message, MeshRequestFailure failure, bool mayHaveBeenHandled, NodeId node, string topic, SendFailure reason = SendFailure.None, string? handlerError = null)
        : base(message) => (Failure, MayHaveBeenHandled, Node, Topic, Reason, HandlerError) = (failure, mayHaveBeenHandled, node, topic, reason, handlerError);

    /// <summary>The reason.</summary>
    [Id(0)]
    public MeshRequestFailure Failure { get; private set; }

    /// <summary>Whether a handler may have processed the request. If not, it is safe to send it to another member.</summary>
    [Id(1)]
    public bool MayHaveBeenHandled { get; private set; }

    /// <summary>The member that was asked; the default value if there was none.</summary>
    [Id(2)]
    public NodeId Node { get; private set; }

    /// <summary>The topic.</summary>
    [Id(3)]
    public string Topic { get; private set; }

    /// <summary>Why the request was not sent or not accepted.</summary>
    [Id(4)]
    public SendFailure Reason { get; private set; }

    /// <summary>The type of the exception that the handler threw. Its text is part of <see cref="Exception.Message"/>.</summary>
    [Id(5)]
    public string? HandlerError { get; private set; }
}
