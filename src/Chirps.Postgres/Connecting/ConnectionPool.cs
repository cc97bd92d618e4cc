namespace Chirps.Postgres;

/// <summary>
/// A few open connections to one server. It keeps at least one, so it works while the server or the application's pool has no more, and after a password has changed. Thread-safe.
/// </summary>
/// <param name="first">An open connection.</param>
/// <param name="countMax">The maximum number of connections.</param>
/// <param name="open">Opens another one.</param>
internal sealed class ConnectionPool(ServerConnection first, int countMax, Func<Task<ServerConnection>> open)
{
    private const int IdleMilliseconds = 30_000;
    private const int OpenPauseMilliseconds = 5000;

    private readonly Lock _gate = new();
    private readonly List<(ServerConnection Server, long Since)> _idle = [(first, 0)];

    /// <summary>Hundreds of readers of one channel must delay neither its publishers nor other channels. A canceled caller stays until its turn.</summary>
    private readonly FairQueue<(string? Channel, string Sql), TaskCompletionSource<ServerConnection?>> _waiting = new();
    private int _count = 1;
    private long _mayOpenAt;
    private bool _isClosed;

    /// <returns>A connection, which the caller returns; <see langword="null"/> if the pool was closed.</returns>
    public async ValueTask<ServerConnection?> RentAsync(Statement statement, CancellationToken cancellationToken)
    {
        TaskCompletionSource<ServerConnection?> waiter;
        lock (_gate)
        {
            if (_isClosed)
            {
                return null;
            }

            if (_idle is [.., var newest])
            {
                _idle.RemoveAt(_idle.Count - 1);
                return newest.Server;
            }

            waiter = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Add((statement.Channel, statement.Sql), waiter);
            Grow();
        }

        using var canceling = cancellationToken.Register(() => waiter.TrySetCanceled(cancellationToken));
        return await waiter.Task.ConfigureAwait(false);
    }

    public void Return(ServerConnection server)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                server.Connection.CloseSoon();
            }
            else if (!TryPass(server))
            {
                var now = Environment.TickCount64;
                _idle.Add((server, now));
                if (now - _idle[0].Since > IdleMilliseconds)
                {
                    _idle[0].Server.Connection.CloseSoon();
                    _idle.RemoveAt(0);
                    _count--;
                }
            }
        }
    }

    /// <summary>Closes the idle connections, and the others when they are returned.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            _idle.ForEach(static idle => idle.Server.Connection.CloseSoon());
            _idle.Clear();
            while (_waiting.TryTake(out var waiter))
            {
                waiter.TrySetResult(null);
            }
        }
    }

    private bool TryPass(ServerConnection server)
    {
        while (_waiting.TryTake(out var waiter))
        {
            if (waiter.TrySetResult(server))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Opens one connection at a time while callers wait. Call it with the lock held.</summary>
    private void Grow()
    {
        if (!_waiting.IsEmpty && _count < countMax && Environment.TickCount64 >= _mayOpenAt)
        {
            (_count, _mayOpenAt) = (_count + 1, long.MaxValue);
            _ = Task.Run(GrowAsync);
        }
    }

    private async Task GrowAsync()
    {
        try
        {
            Return(await open().ConfigureAwait(false));
            lock (_gate)
            {
                _mayOpenAt = 0;
                Grow();
            }
        }
        catch (Exception)
        {
            // The callers get the existing connections, which report it if the server is gone.
            lock (_gate)
            {
                (_count, _mayOpenAt) = (_count - 1, Environment.TickCount64 + OpenPauseMilliseconds);
            }
        }
    }
}
