using Chirps.Iggy.Protocol.Dialects;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Client;

/// <summary>
/// The servers of a client, each with a <see cref="ServerLink"/>. It tries the configured ones until one answers, and then keeps a
/// connection to every server of that one's cluster. Thread-safe.
/// </summary>
internal sealed partial class ServerSet : IAsyncDisposable
{
    /// <summary>How long a configured server may take to connect before the next one is tried too.</summary>
    private static readonly TimeSpan _nextServerDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly IggyClientOptions _options;
    private readonly SemaphoreSlim _slots;
    private readonly ChangeSignal _changed = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];

    // What callers await while there is no connection.
    private TaskCompletionSource<IggyConnection> _ready = NewReady();

    private volatile ServerLink[] _links; // the configured servers first
    private volatile ServerLink _preferred; // gets requests for any server while the leader is not connected
    private volatile Exception? _lastFailure;
    private volatile bool _isClosed;
    private bool _isStarted;
    private long _logins;

    /// <summary>Creates the set. It connects on the first call.</summary>
    /// <exception cref="FormatException">The address of a server is invalid.</exception>
    public ServerSet(IggyClientOptions options)
    {
        _options = options;
        _slots = new SemaphoreSlim(options.OutstandingMax);
        _view = ClusterView.Standalone(options.IsEmbedded);
        Authenticator = new Authenticator(options, OnSessionEnded);
        _links = [.. options.OtherServers.Select(IggyUrl.ParseServer).Prepend((options.Host, options.Port)).Distinct().Select(server => NewLink(server.Host, server.Port, isConfigured: true))];
        _preferred = _links[0];
    }

    /// <summary>Opens the connections.</summary>
    public Authenticator Authenticator { get; }

    /// <summary>The consumer groups of the client.</summary>
    public GroupMemberships Groups { get; } = new();

    /// <summary>The server for requests that any server can answer: the leader if it is connected, otherwise a connected one if there is any.</summary>
    public ServerLink Default
    {
        get
        {
            var first = _view.Leader is { Current: not null } leader ? leader : _preferred;
            return first.Current is null ? After(first) : first;
        }
    }

    /// <summary>The connection to <see cref="Default"/>; <see langword="null"/> if no server is connected.</summary>
    public IggyConnection? Current => Default.Current;

    /// <summary>The reason for the last failed or lost connection.</summary>
    public Exception? LastFailure => _lastFailure;

    /// <summary>Counts the first connection, and each one that replaces a lost one. The server may have restarted in between.</summary>
    public long Logins => Volatile.Read(ref _logins);

    /// <summary>Whether the client was closed.</summary>
    public bool IsClosed => _isClosed;

    /// <summary>Returns the next connected server after one, in a circle; the same one if there is no other.</summary>
    public ServerLink After(ServerLink server)
    {
        var links = _links;
        var start = Array.IndexOf(links, server);
        for (var step = 1; step <= links.Length; step++)
        {
            var next = links[(start + step) % links.Length];
            if (next.Current is not null)
            {
                return next;
            }
        }

        return server;
    }

    /// <summary>Returns the kind of the servers.</summary>
    public ServerTraits TraitsOf(IggyConnection connection)
    {
        var view = _view;
        return new ServerTraits(view.IsCluster, connection.Dialect.Messages.HasContext && !view.IsEmbedded, connection.Dialect.Version == VsrDialect.ProtocolVersion && !view.IsEmbedded);
    }

    /// <summary>Returns <see cref="Current"/>, or waits for the next connection to any server.</summary>
    /// <param name="deadline">The deadline, in clock ticks.</param>
    /// <param name="failsAtOnce">Whether to fail instead of waiting.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="IggyException">There was no connection by the deadline, or the server rejected the login.</exception>
    public ValueTask<IggyConnection> ConnectionAsync(long deadline, bool failsAtOnce, CancellationToken cancellationToken)
    {
        if (Current is { } current)
        {
            return new(current);
        }

        return failsAtOnce
            ? ValueTask.FromException<IggyConnection>(IggyException.NotConnected($"Not connected to {_preferred.Options}.", _lastFailure))
            : WaitForConnectionAsync(deadline, cancellationToken);
    }

    /// <summary>
    /// Waits until a link should connect. Servers of the cluster always do. Other configured servers do while nothing is connected:
    /// in their order, without waiting long for one that is silent.
    /// </summary>
    /// <returns><see langword="false"/> if the link is no longer used.</returns>
    public async Task<bool> WaitUntilNeededAsync(ServerLink link, CancellationToken stopping)
    {
        var unconnectedSince = _options.Time.GetTimestamp();
        while (!_isClosed && !TryRemove(link))
        {
            var changed = _changed.Next;
            if (_view.Members.Contains(link))
            {
                return true;
            }

            if (Current is not null)
            {
                await changed.WaitAsync(stopping).ConfigureAwait(false);
                unconnectedSince = _options.Time.GetTimestamp();
                continue;
            }

            var inProgress = _links.TakeWhile(other => other != link).Count(static other => !other.HasFailed);
            var left = (_nextServerDelay * inProgress) - _options.Time.GetElapsedTime(unconnectedSince);
            if (left <= TimeSpan.Zero)
            {
                return true;
            }

            await changed.WaitAsync(left, _options.Time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return false;
    }

    /// <summary>Makes a new connection available to callers.</summary>
    public void OnConnected(ServerLink link, IggyConnection connection)
    {
        lock (_gate)
        {
            // Counted first, so that a caller who has used the connection sees the new number.
            if (link.WasConnected || Current is null)
            {
                Interlocked.Increment(ref _logins);
            }

            link.Use(connection);
            if (_preferred.Current is null)
            {
                _preferred = link;
            }

            _ready.TrySetResult(connection);
        }

        RaiseChanged();
    }

    /// <summary>Records that a connection has ended.</summary>
    public void OnLost(Exception reason)
    {
        if (!_isClosed)
        {
            _lastFailure = reason;
        }

        RaiseChanged();
    }

    /// <summary>Records a failed attempt to connect. If the server rejected the login, waiting callers fail: waiting longer would not help.</summary>
    public void OnAttemptFailed(Exception reason)
    {
        _lastFailure = reason;
        _changed.Raise();
        if (reason is IggyException { Failure: not IggyFailure.ConnectionLost } rejection && !RetryPolicy.IsTransient(rejection.Status))
        {
            lock (_gate)
            {
                FailWaitingCallers(rejection);
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        bool wasClosed;
        Task[] running;
        lock (_gate)
        {
            (wasClosed, _isClosed, running) = (_isClosed, true, [.. _running]);
            FailWaitingCallers(IggyException.NotConnected("The client is closed."));
        }

        if (!wasClosed && Current is { } connection)
        {
            await Authenticator.LogOutAsync(connection).ConfigureAwait(false);
        }

        await _stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(running).ConfigureAwait(false);
    }

    private static TaskCompletionSource<IggyConnection> NewReady() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private ServerLink NewLink(string host, int port, bool isConfigured) => new(this, _options with { Host = host, Port = port }, _slots) { IsConfigured = isConfigured };

    // Requires the lock.
    private void Start(ServerLink link)
    {
        _running.RemoveAll(static task => task.IsCompleted);
        _running.Add(Task.Run(() => LoopGuard.RunAsync("The connection to the Iggy server", link.RunAsync, _options.Logger, _options.Time, _stop.Token), CancellationToken.None));
    }

    /// <summary>Removes the link to a server that the cluster no longer lists.</summary>
    private bool TryRemove(ServerLink link)
    {
        lock (_gate)
        {
            if (link.IsConfigured || _view.Members.Contains(link))
            {
                return false;
            }

            _links = [.. _links.Where(other => other != link)];
            return true;
        }
    }

    // Requires the lock.
    private void FailWaitingCallers(IggyException reason)
    {
        _ready.TrySetException(reason);
        _ = _ready.Task.Exception;
    }

    private async ValueTask<IggyConnection> WaitForConnectionAsync(long deadline, CancellationToken cancellationToken)
    {
        Task<IggyConnection> ready;
        lock (_gate)
        {
            if (_isClosed)
            {
                throw IggyException.NotConnected("The client is closed.");
            }

            if (Current is { } current)
            {
                return current;
            }

            if (!_isStarted)
            {
                _isStarted = true;
                Array.ForEach(_links, Start);
            }

            if (_ready.Task.IsCompleted)
            {
                _ready = NewReady();
            }

            ready = _ready.Task;
        }

        try
        {
            return await ready.WaitAsync(_options.Time.TimeLeft(deadline), _options.Time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw IggyException.NotConnected($"Could not connect to {_preferred.Options} in time: {_lastFailure?.Message ?? "the attempt is still in progress"}", _lastFailure);
        }
        catch (IggyException refused)
        {
            // Each waiting call gets its own exception object.
            throw refused.WithEffect(false);
        }
    }

    private void OnSessionEnded(WireSession session)
    {
        foreach (var connection in _links.Select(static link => link.Current).Where(connection => connection?.Session == session))
        {
            connection!.Fail(new IOException("The session has ended."));
        }
    }

    private void RaiseChanged()
    {
        _changed.Raise();
        try
        {
            _options.ConnectionChanged?.Invoke();
        }
        catch (Exception failure)
        {
            LogCallbackFailed(_options.Logger, failure);
        }
    }

    [LoggerMessage(3005, LogLevel.Error, "The callback ConnectionChanged of an Iggy client failed")]
    private static partial void LogCallbackFailed(ILogger logger, Exception exception);
}
