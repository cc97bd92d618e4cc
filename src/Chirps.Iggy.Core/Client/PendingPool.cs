using System.Collections.Concurrent;

namespace Chirps.Iggy.Client;

/// <summary>A pool of request objects, shared by all connections of a client.</summary>
/// <param name="capacity">Maximum number of pooled objects.</param>
internal sealed class PendingPool(int capacity)
{
    private readonly ConcurrentQueue<PendingRequest> _free = new();

    /// <summary>Returns a pooled or new request object.</summary>
    public PendingRequest Take() => _free.TryDequeue(out var request) ? request : new PendingRequest(this);

    /// <summary>Returns a request object to the pool.</summary>
    public void Return(PendingRequest request)
    {
        if (_free.Count < capacity)
        {
            _free.Enqueue(request);
        }
    }
}
