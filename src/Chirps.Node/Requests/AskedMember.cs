namespace Chirps.Node.Requests;

/// <summary>A member that this node sends requests to. Thread-safe.</summary>
internal sealed class AskedMember
{
    private int _open;

    /// <summary>The last generation that was found to support requests. Saves each request a search of the key-values.</summary>
    public ulong Generation { get; set; }

    /// <summary>The number of this node's requests that wait for its answer.</summary>
    public int Open => Volatile.Read(ref _open);

    public void RequestSent() => Interlocked.Increment(ref _open);

    public void RequestEnded() => Interlocked.Decrement(ref _open);
}
