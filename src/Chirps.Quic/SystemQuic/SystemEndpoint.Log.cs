using System.Net;
using Microsoft.Extensions.Logging;

namespace Chirps.Quic.SystemQuic;

/// <content>Log messages; event ids 2550-2599.</content>
internal sealed partial class SystemEndpoint
{
    public void LogConnected(ManagedConnection connection)
        => LogConnected(_logger, connection.Id, connection.IsOutgoing, connection.RemoteEndPoint, connection.Peer);

    public void LogHandlerFailed(ManagedConnection connection, Exception exception)
        => LogHandlerFailed(_logger, exception, connection.Id, connection.RemoteEndPoint);

    /// <summary>Logs the end of a connection. A refusal by the peer is a warning, because an operator must act. If this side refuses a peer, the handler logs the warning.</summary>
    public void LogEnd(ManagedConnection connection, in CloseInfo info)
    {
        switch (info.Kind)
        {
            case CloseKind.PeerRefused:
                LogPeerRefused(_logger, connection.Id, connection.RemoteEndPoint, info.Refusal, info.ClaimedPeer, info.Reason);
                break;
            case CloseKind.PeerRefusedUs when !info.IsMisdirected:
                LogRefusedByPeer(_logger, connection.Id, connection.RemoteEndPoint, info.Refusal, info.Reason);
                break;
            default:
                LogClosed(_logger, connection.Id, connection.RemoteEndPoint, info.Kind, info.Code, info.Reason);
                break;
        }
    }

    /// <summary>Warns of every option that the library does not support.</summary>
    private void WarnOfUnsupportedOptions()
    {
        if (Options.Congestion != CongestionControl.Bbr)
        {
            LogNotHonoured(_logger, nameof(Options.Congestion), Options.Congestion.ToString(), "msquic decides");
        }

        if (Options.Resumption != Resumption.None)
        {
            LogNotHonoured(_logger, nameof(Options.Resumption), Options.Resumption.ToString(), "every handshake is full");
        }

        if (Options.AddressValidation != AddressValidation.UnderLoad)
        {
            LogNotHonoured(_logger, nameof(Options.AddressValidation), Options.AddressValidation.ToString(), "msquic decides");
        }
    }

    [LoggerMessage(2550, LogLevel.Information, "QUIC endpoint ({Provider}) listens on {LocalEndPoint} as {Identity}")]
    private static partial void LogStarted(ILogger logger, string provider, IPEndPoint localEndPoint, TransportIdentity identity);

    [LoggerMessage(2551, LogLevel.Information, "QUIC endpoint on {LocalEndPoint} stopped")]
    private static partial void LogStopped(ILogger logger, IPEndPoint localEndPoint);

    [LoggerMessage(2552, LogLevel.Debug, "Connection {Connection}: refused the peer at {Remote} ({Refusal}), which claims to be {ClaimedPeer}: {Reason}")]
    private static partial void LogPeerRefused(ILogger logger, long connection, IPEndPoint remote, PeerRefusal refusal, TransportIdentity? claimedPeer, string reason);

    [LoggerMessage(2553, LogLevel.Warning, "Connection {Connection}: the peer at {Remote} refused this node ({Refusal}): {Reason}")]
    private static partial void LogRefusedByPeer(ILogger logger, long connection, IPEndPoint remote, PeerRefusal refusal, string reason);

    [LoggerMessage(2554, LogLevel.Debug, "Connection {Connection}: connected (outgoing {Outgoing}) with {Remote}, {Peer}")]
    private static partial void LogConnected(ILogger logger, long connection, bool outgoing, IPEndPoint remote, TransportIdentity peer);

    [LoggerMessage(2555, LogLevel.Debug, "Connection {Connection}: closed with {Remote}: {Kind}, code {Code}, {Reason}")]
    private static partial void LogClosed(ILogger logger, long connection, IPEndPoint remote, CloseKind kind, ulong code, string reason);

    [LoggerMessage(2556, LogLevel.Error, "Connection {Connection}: the handler failed for {Remote}")]
    private static partial void LogHandlerFailed(ILogger logger, Exception exception, long connection, IPEndPoint remote);

    [LoggerMessage(2557, LogLevel.Error, "The QUIC thread did not stop within {Timeout}: a callback blocks it")]
    private static partial void LogStopTimeout(ILogger logger, TimeSpan timeout);

    [LoggerMessage(2558, LogLevel.Critical, "Work on the QUIC thread failed")]
    private static partial void LogCrashed(ILogger logger, Exception exception);

    [LoggerMessage(2559, LogLevel.Debug, "An incoming connection failed: {Reason}")]
    private static partial void LogAcceptFailed(ILogger logger, string reason);

    [LoggerMessage(2560, LogLevel.Warning, "The provider System.Net.Quic does not support {Option} = {Value}: {Instead}")]
    private static partial void LogNotHonoured(ILogger logger, string option, string value, string instead);
}
