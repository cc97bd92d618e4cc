namespace Chirps;

/// <summary>Why a stream could not be opened or ended early.</summary>
public enum MeshStreamFailure
{
    /// <summary>The node does not accept streams for this service.</summary>
    NotListening = 1,

    /// <summary>The node already has the maximum number of streams from this one.</summary>
    TooMany,

    /// <summary>The service cannot accept another stream at the moment.</summary>
    Busy,

    /// <summary>The other node closed the stream without a code.</summary>
    Closed,

    /// <summary>The other node aborted the stream; see <see cref="MeshStreamException.Code"/>.</summary>
    Aborted,

    /// <summary>No member has this name.</summary>
    UnknownNode,

    /// <summary>The node has failed or left, or the connection to it has ended.</summary>
    NodeGone,

    /// <summary>No connection could be made.</summary>
    Unreachable,

    /// <summary>The other node's version or this node's transport does not support streams.</summary>
    NotSupported,
}

/// <summary>The exception that is thrown when a stream between nodes cannot be opened or ends early.</summary>
/// <param name="message">The error message.</param>
/// <param name="failure">The reason.</param>
/// <param name="code">The code with which the other node aborted the stream.</param>
public sealed class MeshStreamException(string message, MeshStreamFailure failure, int? code = null) : IOException(message)
{
    /// <summary>The reason.</summary>
    public MeshStreamFailure Failure => failure;

    /// <summary>The code that the other node passed to <see cref="MeshStream.Abort"/>; <see langword="null"/> for other reasons.</summary>
    public int? Code => code;
}
