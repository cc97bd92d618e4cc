using System.Diagnostics.CodeAnalysis;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

/// <summary>A queue of outstanding requests in their order, stored in a growing ring buffer. Not thread-safe; the owner must lock.</summary>
internal sealed class PendingRequests
{
    private PendingRequest[] _ring = new PendingRequest[16];
    private int _head;

    /// <summary>Number of requests.</summary>
    public int Count { get; private set; }

    /// <summary>Returns a request by its position; the oldest has index 0.</summary>
    public PendingRequest this[int index] => _ring[At(index)];

    /// <summary>Adds a request at the end.</summary>
    public void Enqueue(PendingRequest request)
    {
        if (Count == _ring.Length)
        {
            var larger = new PendingRequest[_ring.Length * 2];
            for (var index = 0; index < Count; index++)
            {
                larger[index] = this[index];
            }

            _ring = larger;
            _head = 0;
        }

        _ring[At(Count)] = request;
        Count++;
    }

    /// <summary>Removes the oldest request.</summary>
    public bool TryDequeue([NotNullWhen(true)] out PendingRequest? request)
    {
        request = null;
        return Count > 0 && RemoveAt(0, out request);
    }

    /// <summary>Removes the oldest request that a response can belong to.</summary>
    public bool TryDequeueAnswered(in ResponseHead head, [NotNullWhen(true)] out PendingRequest? request)
    {
        for (var index = 0; index < Count; index++)
        {
            if (this[index].Mark.IsAnsweredBy(head))
            {
                return RemoveAt(index, out request);
            }
        }

        request = null;
        return false;
    }

    /// <summary>Removes the oldest request if it is a login, or binds a session.</summary>
    public bool TryDequeueLogin([NotNullWhen(true)] out PendingRequest? request)
    {
        request = null;
        return Count > 0 && this[0].Command is (IggyCommand.LoginRegister or IggyCommand.LoginRegisterWithToken or IggyCommand.BindSession) && RemoveAt(0, out request);
    }

    private bool RemoveAt(int index, [NotNullWhen(true)] out PendingRequest? request)
    {
        request = this[index];
        // The answered request is nearly always the oldest, so usually nothing has to move.
        for (; index > 0; index--)
        {
            _ring[At(index)] = this[index - 1];
        }

        _ring[_head] = null!;
        _head = At(1);
        Count--;
        return true;
    }

    private int At(int index) => (_head + index) & (_ring.Length - 1);
}
