using System.Net.Sockets;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Client;

internal sealed partial class ClientCore
{
    private async Task SuperviseAsync()
    {
        var failures = 0;
        while (!_stop.IsCancellationRequested)
        {
            // Each iteration handles one connection: log in, publish the connection to callers, send pings until it ends.
            var begun = Options.Time.GetTimestamp();
            try
            {
                var connection = await LogInToLeaderAsync().ConfigureAwait(false);
                await using (connection.ConfigureAwait(false))
                {
                    try
                    {
                        Publish(connection);
                        _lastFailure = await KeepAsync(connection).ConfigureAwait(false);
                    }
                    finally
                    {
                        Withdraw(connection);
                    }
                }

                if (_stop.IsCancellationRequested)
                {
                    return; // the client was closed, so this is not a failure
                }

                LogLost(At, _lastFailure.Message);

                // A connection that ends right after the login counts as a failure. Otherwise, the client would reconnect without a pause to a server
                // that closes every connection.
                failures = Options.Time.GetElapsedTime(begun) > Options.ReconnectDelayMax ? 0 : failures + 1;
            }
            catch (Exception failure) when (!_stop.IsCancellationRequested)
            {
                _known = null;
                _lastFailure = await ExplainAsync(failure).ConfigureAwait(false) is { } why ? new IOException(why, failure) : failure;
                failures++;
                LogFailed(At, _lastFailure.Message);
                SkipServer();
                Announce(failure);
            }
            catch
            {
                // The client is being closed, which canceled the attempt.
                return;
            }

            await PauseAsync(failures).ConfigureAwait(false);
        }
    }

    /// <summary>Logs in. If several servers are configured, follows redirects to the leader.</summary>
    private async Task<IggyConnection> LogInToLeaderAsync()
    {
        while (true)
        {
            var connection = await LogInAsync(NextServer()).ConfigureAwait(false);
            if (Options.OtherServers.Count == 0 || _redirects >= RedirectsMax || await FindLeaderAsync(connection).ConfigureAwait(false) is not { } leader)
            {
                return connection;
            }

            (_leader, _known) = (leader, null);
            _redirects++;
            await connection.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Returns the wrong setting if a reachable server does not understand this client; otherwise <see langword="null"/>.</summary>
    private async Task<string?> ExplainAsync(Exception failure)
    {
        // After the first successful login, the settings are known to fit. A rejected login already states its reason, and an unreachable server cannot be probed.
        if (Options.IsEmbedded || Logins > 0 || failure is IggyException { Failure: IggyFailure.Refused or IggyFailure.NotConnected } or IOException { InnerException: SocketException })
        {
            return null;
        }

        try
        {
            using var timeout = new CancellationTokenSource(Options.ConnectTimeout < _waitMax ? Options.ConnectTimeout : _waitMax, Options.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, _stop.Token);
            return await ConnectionOpener.ExplainAsync(At, either.Token).ConfigureAwait(false);
        }
        catch (Exception other) when (other is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    private async Task<IggyConnection> LogInAsync(IggyClientOptions server)
    {
        using var timeout = new CancellationTokenSource(Options.ConnectTimeout < _waitMax ? Options.ConnectTimeout : _waitMax, Options.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, _stop.Token);
        try
        {
            // The first login has to determine two things:
            //   the dialect   detected by a ping on a separate connection, unless configured
            //   the version   the client offers one, and after a rejection one that the server accepts
            var dialect = _known ?? Options.Dialect switch
            {
                IggyDialect.Classic => ClassicDialect.Instance,
                IggyDialect.Vsr => Offered,
                _ => await ConnectionOpener.DetectAsync(server, either.Token).ConfigureAwait(false) ? Offered : ClassicDialect.Instance,
            };
            var accepted = default(VersionWindow);
            try
            {
                return await LogInAsync(dialect, window => accepted = window, either.Token).ConfigureAwait(false);
            }
            catch (IggyException refusal) when (dialect is VsrDialect && OtherVersion(refusal.Status, accepted) is { } other && other != dialect)
            {
                return await LogInAsync(other, window => accepted = window, either.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException failure) when (timeout.IsCancellationRequested && !_stop.IsCancellationRequested)
        {
            throw new IOException($"The login to {server} did not complete within {Options.ConnectTimeout.TotalSeconds} s.", failure);
        }
    }

    /// <summary>The version offered first: the configured one, or the layout of the newest version if the configured one is unknown.</summary>
    private IIggyDialect Offered => VsrDialect.Of(Options.VsrProtocolVersion) ?? VsrDialect.Latest;

    /// <summary>
    /// Returns the version to offer after a rejection: the newest that the server accepts. A server that does not report its
    /// versions, or did not understand the login, is older and gets 0.11.
    /// </summary>
    private static VsrDialect? OtherVersion(IggyStatus refusal, VersionWindow accepted) => refusal switch
    {
        IggyStatus.IncompatibleProtocol when accepted.Newest != 0 => VsrDialect.Within(accepted.Oldest, accepted.Newest),
        IggyStatus.IncompatibleProtocol or IggyStatus.InvalidFormat => VsrDialect.Instance,
        _ => null,
    };

    private async Task<IggyConnection> LogInAsync(IIggyDialect dialect, Action<VersionWindow> refused, CancellationToken cancellationToken)
    {
        var stream = await ConnectionOpener.OpenAsync(At, cancellationToken).ConfigureAwait(false);
        var connection = new IggyConnection(stream, dialect, Options, _pool);
        connection.Start();
        try
        {
            await LogInAsync(connection, cancellationToken).ConfigureAwait(false);
            await JoinAgainAsync(connection, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            refused(connection.Accepted);
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        _known = dialect;
        return connection;
    }

    private async Task LogInAsync(IggyConnection connection, CancellationToken cancellationToken)
    {
        var isKnown = VsrDialect.Of(Options.VsrProtocolVersion) is not null;
        var login = LoginMaker.Make(Options, isKnown ? connection.Dialect.Version : Options.VsrProtocolVersion);
        using var payload = new WireBuffer();
        var command = connection.Dialect.Bodies.WriteLogin(payload, login);
        var response = await connection.CallAsync(command, new RawBody(payload.Memory), DeadlineIn(Options.ConnectTimeout), cancellationToken).ConfigureAwait(false);
        try
        {
            if (response.Status != IggyStatus.Ok)
            {
                throw response.Status == IggyStatus.IncompatibleProtocol ? IggyException.Incompatible(command, login.ProtocolVersion, connection.Accepted) : IggyException.Refused(command, response.Status);
            }

            if (!connection.Dialect.Bodies.TryReadLoginReply(response.Payload, out var reply))
            {
                throw IggyException.Malformed(command);
            }

            connection.Bind(reply.Session);
        }
        finally
        {
            response.Return();
        }
    }

    private async Task JoinAgainAsync(IggyConnection connection, CancellationToken cancellationToken)
    {
        GroupTarget[] groups;
        lock (_gate)
        {
            groups = [.. _groups];
        }

        foreach (var group in groups)
        {
            var response = await connection.CallAsync(IggyCommand.JoinGroup, new RequestBody<GroupTarget>(group), DeadlineIn(Options.ConnectTimeout), cancellationToken).ConfigureAwait(false);
            response.Return();
            if (response.Status != IggyStatus.Ok)
            {
                LogNotJoined(group.Group, response.Status);
                Forget(group);
            }
        }
    }

    /// <summary>Sends pings until the connection has ended.</summary>
    /// <returns>The reason for the end.</returns>
    private async Task<Exception> KeepAsync(IggyConnection connection)
    {
        try
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(connection.Stopping, _stop.Token);
            if (Options.HeartbeatInterval == Timeout.InfiniteTimeSpan)
            {
                await connection.Closed.WaitAsync(either.Token).ConfigureAwait(false);
            }

            using var timer = new PeriodicTimer(Options.HeartbeatInterval, Options.Time);
            while (await timer.WaitForNextTickAsync(either.Token).ConfigureAwait(false))
            {
                await PingAsync(connection, either.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // The connection has ended, or closing the client ends it.
        }

        await connection.DisposeAsync().ConfigureAwait(false);
        return await connection.Closed.ConfigureAwait(false);
    }

    private async Task PingAsync(IggyConnection connection, CancellationToken cancellationToken)
    {
        try
        {
            var answer = await connection.CallAsync(IggyCommand.Ping, default(RequestBody<EmptyRequest>), DeadlineIn(Options.RequestTimeout), cancellationToken).ConfigureAwait(false);
            answer.Return();
        }
        catch (IggyException)
        {
            // If the connection was lost, the loop in KeepAsync ends. The connection itself handles late responses.
        }
    }

    private void Publish(IggyConnection connection)
    {
        Interlocked.Increment(ref _logins);
        (_obstacle, _redirects) = (null, 0);
        LogConnected(At, connection.Dialect.Kind);
        lock (_gate)
        {
            _current = connection;
            _ready.TrySetResult(connection);
        }

        Options.ConnectionChanged?.Invoke();
    }

    private void Withdraw(IggyConnection connection)
    {
        lock (_gate)
        {
            if (_current == connection)
            {
                _current = null;
                _ready = NewReady();
            }
        }

        Options.ConnectionChanged?.Invoke();
    }

    /// <summary>Fails the calls that wait for a connection after the server rejected the login: waiting longer would not help.</summary>
    private void Announce(Exception failure)
    {
        if (failure is not IggyException { Failure: not IggyFailure.ConnectionLost })
        {
            return;
        }

        TaskCompletionSource<IggyConnection> ready;
        lock (_gate)
        {
            ready = _ready;
            _ready = NewReady();
        }

        ready.TrySetException(failure);
        _ = ready.Task.Exception;
    }

    /// <summary>
    /// Waits before the next attempt: not after a working connection was lost, then with doubling delays. Random jitter prevents
    /// many clients from reconnecting at once.
    /// </summary>
    private async Task PauseAsync(int failures)
    {
        if (failures == 0)
        {
            return;
        }

        var doubled = Options.ReconnectDelayMin * Math.Pow(2, Math.Min(failures - 1, 30));
        var pause = (doubled < Options.ReconnectDelayMax ? doubled : Options.ReconnectDelayMax) * (0.5 + (Random.Shared.NextDouble() / 2));
        try
        {
            await Task.Delay(pause, Options.Time, _stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The client is being closed.
        }
    }

    [LoggerMessage(3001, LogLevel.Information, "Logged in to {Server} with the {Dialect} protocol")]
    private partial void LogConnected(IggyClientOptions server, IggyDialect dialect);

    [LoggerMessage(3002, LogLevel.Warning, "The connection to {Server} was lost: {Reason}")]
    private partial void LogLost(IggyClientOptions server, string reason);

    [LoggerMessage(3003, LogLevel.Warning, "Could not connect to {Server}: {Reason}")]
    private partial void LogFailed(IggyClientOptions server, string reason);

    [LoggerMessage(3004, LogLevel.Warning, "Could not rejoin consumer group {Group}: {Status}")]
    private partial void LogNotJoined(IggyIdentifier group, IggyStatus status);
}
