using Chirps.Engine.Membership;

namespace Chirps.Node.Streams;

/// <summary>The connections for streams with one node.</summary>
/// <param name="id">The node.</param>
/// <param name="self">This node.</param>
internal sealed class StreamPeer(MemberId id, MemberId self)
{
    // Both nodes prefer the connections of the same side. Otherwise each could choose the one that the other is about to close.
    private readonly bool _prefersOutgoing = string.CompareOrdinal(self.ToString(), id.ToString()) < 0;

    private readonly Lock _gate = new();
    private readonly List<StreamConnection> _connections = [];
    private readonly Dictionary<string, int> _accepted = new(StringComparer.Ordinal);
    private TaskCompletionSource<StreamConnection>? _next;
    private long? _unprovenSince; // null while a connection has valid certificates
    private long _askedAt;

    public MemberId Id => id;

    public bool IsSelf => id == self;

    /// <summary>All connections, the oldest first.</summary>
    public StreamConnection[] Connections
    {
        get
        {
            lock (_gate)
            {
                return [.. _connections];
            }
        }
    }

    /// <summary>The number of open streams.</summary>
    public int Count => Connections.Sum(static connection => connection.Count);

    /// <summary>Counts a stream that the peer has opened. Each name has its own limit, so that no service can take the places of the others.</summary>
    /// <returns><see langword="false"/>, with nothing counted, if there are already <paramref name="most"/> of this name.</returns>
    public bool TryAccept(string service, int most)
    {
        lock (_gate)
        {
            var count = _accepted.GetValueOrDefault(service);
            if (count < most)
            {
                _accepted[service] = count + 1;
            }

            return count < most;
        }
    }

    /// <summary>Ends the count of a stream that <see cref="TryAccept"/> has counted.</summary>
    public void Release(string service)
    {
        lock (_gate)
        {
            if (_accepted.Remove(service, out var count) && count > 1)
            {
                _accepted[service] = count - 1;
            }
        }
    }

    /// <summary>Records whether an open connection has certificates that have not expired.</summary>
    /// <param name="now">The current time, in milliseconds of a clock that does not jump.</param>
    /// <param name="isProven">Whether there is one.</param>
    /// <returns>How long there has been none.</returns>
    public TimeSpan UnprovenFor(long now, bool isProven)
    {
        _unprovenSince = isProven ? null : _unprovenSince ?? now;
        return TimeSpan.FromMilliseconds(now - (_unprovenSince ?? now));
    }

    /// <summary>Returns whether to try another connection: once a second.</summary>
    public bool IsTimeToAsk(long now)
    {
        var isTime = now - _askedAt >= 1000;
        if (isTime)
        {
            _askedAt = now;
        }

        return isTime;
    }

    /// <summary>Returns the connection for new streams: the newest one with current certificates, preferably one that the node whose name comes first has dialed.</summary>
    public StreamConnection? Current(DateTimeOffset now)
    {
        lock (_gate)
        {
            return _connections.FindLast(connection => connection.IsCurrent(now) && connection.Transport.IsOutgoing == _prefersOutgoing)
                ?? _connections.FindLast(connection => connection.IsCurrent(now));
        }
    }

    /// <summary>Waits for the next connection, whichever side dials it.</summary>
    /// <param name="dial">Starts dialing. Called only if no dial is in progress. Must call <see cref="Failed"/> if there will be no connection.</param>
    public Task<StreamConnection> NextAsync(Action<Task<StreamConnection>> dial)
    {
        TaskCompletionSource<StreamConnection> next;
        lock (_gate)
        {
            if (_next is not null)
            {
                return _next.Task;
            }

            next = _next = new TaskCompletionSource<StreamConnection>(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        dial(next.Task);
        return next.Task;
    }

    public void Connected(StreamConnection connection)
    {
        TaskCompletionSource<StreamConnection>? next;
        lock (_gate)
        {
            _connections.Add(connection);
            (next, _next) = (_next, null);
        }

        next?.TrySetResult(connection);
    }

    /// <summary>Ends the wait for the next connection with an error.</summary>
    /// <param name="waiting">The task for which the dial was started.</param>
    /// <param name="why">The error.</param>
    public void Failed(Task<StreamConnection> waiting, IOException why)
    {
        TaskCompletionSource<StreamConnection> next;
        lock (_gate)
        {
            if (_next is null || _next.Task != waiting)
            {
                return; // a connection was established after all
            }

            (next, _next) = (_next, null);
        }

        next.TrySetException(why);
        _ = next.Task.Exception; // observed, because nothing may wait for it any longer
    }

    public void Remove(StreamConnection connection)
    {
        lock (_gate)
        {
            _connections.Remove(connection);
        }
    }
}
