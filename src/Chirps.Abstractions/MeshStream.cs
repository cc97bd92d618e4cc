namespace Chirps;

/// <summary>A bidirectional byte stream between two nodes. Supports one reader and one writer at a time.</summary>
/// <remarks>
/// Writes wait while the other node does not read. Disposing the stream completes the writes: data already written is delivered. If the last write is unfinished, it aborts instead.
/// </remarks>
public abstract class MeshStream : Stream
{
    /// <summary>The node at the other end, authenticated by its certificate.</summary>
    public abstract NodeId Peer { get; }

    /// <summary>The name of the service that the stream was opened for.</summary>
    public abstract string Service { get; }

    /// <summary>Signals the end of this node's data. The other node reads the remaining data and the end of the stream, and can continue to write.</summary>
    public abstract void CompleteWrites();

    /// <summary>Aborts both directions. Reads and writes at the other node fail with a <see cref="MeshStreamException"/> that contains the code.</summary>
    /// <param name="code">An application-defined reason, 0 or higher.</param>
    public abstract void Abort(int code);
}
