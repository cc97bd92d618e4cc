using System.Net;
using Microsoft.Extensions.Logging;

namespace Chirps.Quic.Tcp;

/// <content>Log messages; event ids 2570-2589.</content>
internal sealed partial class TcpEndpoint
{
    public void LogConnected(ManagedConnection connection) => LogConnected(_logger, connection.Id, connection.IsOutgoing, connection.RemoteEndPoint, connection.Peer);

    public void LogHandlerFailed(ManagedConnection connection, Exception exception) => LogHandlerFailed(_logger, exception, connection.Id, connection.RemoteEndPoint);

    /// <summary>Logs the end of a connection. A refusal by the peer is a warning, because an operator must act. If this side refuses a peer, the handler logs the warning.</summary>
    public void LogEnd(ManagedConnection connection, in CloseInfo info)
    {
        if (info.Kind == CloseKind.PeerRefusedUs && !info.IsMisdirected)
        {
            LogRefusedByPeer(_logger, connection.Id, connection.RemoteEndPoint, info.Refusal, info.Reason);
        }
        else
        {
            LogClosed(_logger, connection.Id, connection.RemoteEndPoint, info.Kind, info.Code, info.Reason);
        }
    }

    [LoggerMessage(2570, LogLevel.Debug, "TCP endpoint ({Provider}) listens on {LocalEndPoint} as {Identity}")]
    private static partial void LogStarted(ILogger logger, string provider, IPEndPoint localEndPoint, TransportIdentity identity);

    [LoggerMessage(2571, LogLevel.Debug, "TCP endpoint on {LocalEndPoint} stopped")]
    private static partial void LogStopped(ILogger logger, IPEndPoint localEndPoint);

    [LoggerMessage(2572, LogLevel.Warning, "Connection {Connection}: the peer at {Remote} refused this node ({Refusal}): {Reason}")]
    private static partial void LogRefusedByPeer(ILogger logger, long connection, IPEndPoint remote, PeerRefusal refusal, string reason);

    [LoggerMessage(2573, LogLevel.Debug, "Connection {Connection}: connected over TCP (outgoing {Outgoing}) with {Remote}, {Peer}")]
    private static partial void LogConnected(ILogger logger, long connection, bool outgoing, IPEndPoint remote, TransportIdentity peer);

    [LoggerMessage(2574, LogLevel.Debug, "Connection {Connection}: closed with {Remote}: {Kind}, code {Code}, {Reason}")]
    private static partial void LogClosed(ILogger logger, long connection, IPEndPoint remote, CloseKind kind, ulong code, string reason);

    [LoggerMessage(2575, LogLevel.Error, "Connection {Connection}: the handler failed for {Remote}")]
    private static partial void LogHandlerFailed(ILogger logger, Exception exception, long connection, IPEndPoint remote);

    [LoggerMessage(2576, LogLevel.Error, "The TCP thread did not stop within {Timeout}: a callback blocks it")]
    private static partial void LogStopTimeout(ILogger logger, TimeSpan timeout);

    [LoggerMessage(2577, LogLevel.Critical, "Work on the TCP thread failed")]
    private static partial void LogCrashed(ILogger logger, Exception exception);

    [LoggerMessage(2578, LogLevel.Debug, "An incoming connection could not be accepted: {Reason}")]
    private static partial void LogAcceptFailed(ILogger logger, string reason);
}
