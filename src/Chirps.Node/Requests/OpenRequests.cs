using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Requests;

/// <summary>The requests of other nodes that this node has not answered yet. Cancels the handler of each one when its requester no longer waits. Thread-safe.</summary>
internal sealed class OpenRequests : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(MemberId From, ulong Correlation), InboundRequest> _requests = [];
    private readonly DeadlineTimer _timer;

    public OpenRequests(ILogger log) => _timer = new DeadlineTimer(Expire, log);

    public void Add(InboundRequest request)
    {
        lock (_gate)
        {
            _requests[request.Key] = request;
            _timer.Add(request.Deadline);
        }
    }

    public void Remove(InboundRequest request)
    {
        lock (_gate)
        {
            // A faulty peer may use a number twice.
            if (_requests.Remove(request.Key, out var removed) && removed != request)
            {
                _requests.Add(removed.Key, removed);
            }
        }
    }

    /// <summary>Cancels the handler of a request whose answer is no longer needed.</summary>
    /// <returns>Whether the request was open and awaited.</returns>
    public bool Abandon(MemberId from, ulong correlation)
    {
        lock (_gate)
        {
            var request = _requests.GetValueOrDefault((from, correlation));
            var wasAwaited = request?.IsAwaited == true;
            request?.Abandon();
            return wasAwaited;
        }
    }

    /// <summary>Returns how many requests of a topic wait or are being handled.</summary>
    public int CountOf(string topic)
    {
        lock (_gate)
        {
            return _requests.Values.Count(request => request.Topic == topic);
        }
    }

    /// <summary>Cancels all handlers.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            foreach (var request in _requests.Values)
            {
                request.End();
            }
        }

        _timer.Dispose();
    }

    private long Expire(long now)
    {
        lock (_gate)
        {
            var earliest = DeadlineTimer.Never;
            foreach (var request in _requests.Values)
            {
                if (request.Deadline <= now)
                {
                    request.Abandon();
                }
                else
                {
                    earliest = Math.Min(earliest, request.Deadline);
                }
            }

            return earliest;
        }
    }
}
