using System.Net.Sockets;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Client;

/// <content>Connects, sends pings, and reconnects after a loss.</content>
internal sealed partial class ServerLink
{
    /// <summary>The number of failures after which the pause no longer doubles.</summary>
    private const int FailuresCounted = 31;

    /// <summary>The interval between pings in a cluster.</summary>
    private static readonly TimeSpan _probeInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a server of a cluster may leave a ping unanswered. With <see cref="_probeInterval"/>, it is less than the 5 s after which the cluster replaces the server.</summary>
    private static readonly TimeSpan _probeTimeout = TimeSpan.FromSeconds(3);

    // The dialect of the last login, to avoid detecting it again. Cleared after a failure, because another server version may have started.
    private IIggyDialect? _known;

    // The loss of the last connection, while it may be planned and has caused no warning.
    private (string Reason, long At)? _plannedLoss;

    /// <summary>The version offered first: the configured one, or the layout of the newest version if the configured one is unknown.</summary>
    private IIggyDialect Offered => VsrDialect.Of(options.VsrProtocolVersion) ?? VsrDialect.Latest;

    /// <summary>Keeps a connection until the client is closed or the server has left the cluster.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        for (var failures = 0; await servers.WaitUntilNeededAsync(this, stopping).ConfigureAwait(false);)
        {
            var begun = options.Time.GetTimestamp();
            var wasConnected = await TryKeepConnectionAsync(stopping).ConfigureAwait(false);

            // A connection that ends right after the login counts as a failure. Otherwise, the client would reconnect without a pause to a server
            // that closes every connection.
            var hasWorked = wasConnected && options.Time.GetElapsedTime(begun) > options.ReconnectDelayMax;
            failures = hasWorked ? 0 : Math.Min(failures + 1, FailuresCounted);
            await Task.Delay(Pause(failures), options.Time, stopping).ConfigureAwait(false);
        }
    }

    /// <summary>Handles one connection: opens it, publishes it to callers, and sends pings until it ends.</summary>
    /// <returns>Whether it was opened.</returns>
    private async Task<bool> TryKeepConnectionAsync(CancellationToken stopping)
    {
        IggyConnection connection;
        try
        {
            connection = await OpenAsync(stopping).ConfigureAwait(false);
        }
        catch (Exception failure) when (!stopping.IsCancellationRequested)
        {
            _known = null;
            var reason = await ExplainAsync(failure, stopping).ConfigureAwait(false) is { } why ? new IOException(why, failure) : failure;
            if (!servers.IsClosed)
            {
                ReportFailure(reason.Message);
            }

            _failure = reason;
            servers.OnAttemptFailed(reason);
            return false;
        }

        await using (connection.ConfigureAwait(false))
        {
            LogConnected(options.Logger, options, connection.Dialect.Kind);
            if (HasFailed)
            {
                LogRecovered(options.Logger, options);
            }

            servers.OnConnected(this, connection);
            await PingUntilClosedAsync(connection, stopping).ConfigureAwait(false);
        }

        var loss = await connection.Closed.ConfigureAwait(false);
        _failure = loss;
        servers.OnLost(loss);
        if (!servers.IsClosed)
        {
            ReportLoss(loss.Message);
        }

        return true;
    }

    private void ReportLoss(string reason)
    {
        if (options.MayBePlannedOutage?.Invoke(TimeSpan.Zero) == true)
        {
            _plannedLoss = (reason, options.Time.GetTimestamp());
            LogAway(options.Logger, options, reason);
        }
        else
        {
            _plannedLoss = null;
            LogLost(options.Logger, options, reason);
        }
    }

    /// <summary>Warns of a failed attempt, unless it repeats the last one or the outage may still be planned.</summary>
    private void ReportFailure(string reason)
    {
        var isNew = reason != _failure?.Message;
        if (_plannedLoss is { } loss)
        {
            if (options.MayBePlannedOutage!(options.Time.GetElapsedTime(loss.At)))
            {
                return;
            }

            (_plannedLoss, isNew) = (null, true);
            LogLost(options.Logger, options, loss.Reason);
        }

        if (isNew)
        {
            LogFailed(options.Logger, options, reason);
        }
    }

    private async Task<IggyConnection> OpenAsync(CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(Deadlines.Capped(options.ConnectTimeout), options.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        IggyConnection? connection = null;
        try
        {
            var dialect = _known ?? servers.Current?.Dialect ?? await DetectAsync(either.Token).ConfigureAwait(false);
            connection = await servers.Authenticator.OpenAsync(options, dialect, either.Token).ConfigureAwait(false);
            await servers.RefreshAsync(connection, options.Time.DeadlineIn(options.ConnectTimeout), either.Token).ConfigureAwait(false);
            await JoinAgainAsync(connection, either.Token).ConfigureAwait(false);
            _known = connection.Dialect;
            return connection;
        }
        catch (Exception failure)
        {
            if (connection is not null)
            {
                await connection.DisposeAsync().ConfigureAwait(false);
            }

            if (failure is OperationCanceledException or IggyException { Failure: IggyFailure.DeadlinePassed } && !stopping.IsCancellationRequested)
            {
                throw new IOException($"The login to {options} did not complete within {options.ConnectTimeout.TotalSeconds} s.", failure);
            }

            throw;
        }
    }

    private async Task<IIggyDialect> DetectAsync(CancellationToken cancellationToken)
    {
        var isVsr = options.Dialect == IggyDialect.Vsr || (options.Dialect == IggyDialect.Auto && await ConnectionOpener.DetectAsync(options, cancellationToken).ConfigureAwait(false));
        return isVsr ? Offered : ClassicDialect.Instance;
    }

    /// <summary>Restores the memberships on a standalone server. In a cluster, that needs the leader, so a member does it before its next request.</summary>
    private async Task JoinAgainAsync(IggyConnection connection, CancellationToken cancellationToken)
    {
        foreach (var group in servers.View.IsCluster ? [] : servers.Groups.MissingIn(connection.Session))
        {
            try
            {
                var deadline = options.Time.DeadlineIn(options.ConnectTimeout);
                (await connection.RequestAsync(IggyCommand.JoinGroup, new RequestBody<GroupTarget>(group), deadline, cancellationToken).ConfigureAwait(false)).Return();
                servers.Groups.Renew(group, connection.Session);
            }
            catch (IggyException refusal) when (refusal.Failure == IggyFailure.Refused)
            {
                LogNotJoined(options.Logger, group.Group, refusal.Status);
                servers.Groups.RemoveIfDeleted(group, refusal.Status);
            }
        }
    }

    /// <summary>Returns the wrong setting if a reachable server does not understand this client; otherwise <see langword="null"/>.</summary>
    private async Task<string?> ExplainAsync(Exception failure, CancellationToken stopping)
    {
        // After the first successful login, the settings are known to fit. A rejected login already states its reason, and an unreachable server cannot be probed.
        // A server that resets the connection was reached: Iggy 0.9 does that to a TLS handshake on its plain port.
        var isUnreachable = failure is IOException { InnerException: SocketException { SocketErrorCode: not SocketError.ConnectionReset } };
        if (options.IsEmbedded || servers.Logins > 0 || isUnreachable || failure is IggyException { Failure: IggyFailure.Refused or IggyFailure.NotConnected })
        {
            return null;
        }

        try
        {
            using var timeout = new CancellationTokenSource(Deadlines.Capped(options.ConnectTimeout), options.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
            return await ConnectionOpener.ExplainAsync(options, either.Token).ConfigureAwait(false);
        }
        catch (Exception other) when (other is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    private async Task PingUntilClosedAsync(IggyConnection connection, CancellationToken stopping)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(connection.Stopping, stopping);
        try
        {
            while (true)
            {
                // An infinite interval is negative, so it stays.
                var isCluster = servers.View.IsCluster;
                var interval = isCluster && options.HeartbeatInterval > _probeInterval ? _probeInterval : options.HeartbeatInterval;
                await Task.Delay(interval, options.Time, either.Token).ConfigureAwait(false);
                await PingAsync(connection, isCluster, either.Token).ConfigureAwait(false);
                servers.RefreshIfDue(connection);
            }
        }
        catch (OperationCanceledException)
        {
            // The connection has ended, or closing the client ends it.
        }
    }

    /// <summary>Sends a ping. In a cluster, gives up a silent server, so that its requests can move to the next primary.</summary>
    private async Task PingAsync(IggyConnection connection, bool isCluster, CancellationToken cancellationToken)
    {
        var sentAt = options.Time.GetTimestamp();
        try
        {
            var deadline = options.Time.DeadlineIn(isCluster ? _probeTimeout : options.RequestTimeout);
            (await connection.CallAsync(IggyCommand.Ping, default(RequestBody<EmptyRequest>), 0, deadline, cancellationToken).ConfigureAwait(false)).Return();
        }
        catch (IggyException)
        {
            // The ping may only be waiting behind a large request or response.
            if (isCluster && connection.LastProgress <= sentAt)
            {
                connection.Fail(new TimeoutException($"The server did not answer a ping within {_probeTimeout.TotalSeconds} s."));
            }
        }
    }

    /// <summary>
    /// Returns the pause before the next attempt: none after a working connection was lost, then doubling. Random jitter prevents
    /// many clients from reconnecting at once.
    /// </summary>
    private TimeSpan Pause(int failures)
    {
        var delay = new Backoff(options.ReconnectDelayMin, options.ReconnectDelayMax).After(failures);
        return Deadlines.Capped(Backoff.Jitter(delay, Random.Shared.NextDouble()));
    }

    [LoggerMessage(3001, LogLevel.Debug, "Logged in to {Server} with the {Dialect} protocol")]
    private static partial void LogConnected(ILogger logger, IggyClientOptions server, IggyDialect dialect);

    [LoggerMessage(3002, LogLevel.Warning, "The connection to {Server} was lost: {Reason}")]
    private static partial void LogLost(ILogger logger, IggyClientOptions server, string reason);

    [LoggerMessage(3003, LogLevel.Warning, "Could not connect to {Server}: {Reason}")]
    private static partial void LogFailed(ILogger logger, IggyClientOptions server, string reason);

    [LoggerMessage(3007, LogLevel.Information, "Connected to {Server} after a failure")]
    private static partial void LogRecovered(ILogger logger, IggyClientOptions server);

    [LoggerMessage(3008, LogLevel.Information, "Waiting for {Server}, whose connection has ended: {Reason}")]
    private static partial void LogAway(ILogger logger, IggyClientOptions server, string reason);

    [LoggerMessage(3004, LogLevel.Warning, "Could not rejoin consumer group {Group}: {Status}")]
    private static partial void LogNotJoined(ILogger logger, IggyIdentifier group, IggyStatus status);
}
