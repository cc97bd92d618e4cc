using System.Net;
using Chirps.Quic.Tcp;
using Microsoft.Extensions.Logging;

namespace Chirps.Quic.Dual;

/// <content>Returns to QUIC the peers that this endpoint reached over TCP.</content>
internal sealed partial class DualEndpoint
{
    private bool _isWarned;

    /// <summary>Records that a peer is connected over TCP. The caller holds the lock, as for all methods here but <see cref="TryQuic"/>.</summary>
    private void Remember(IPEndPoint remote, TcpConnection connection)
    {
        if (!_overTcp.TryGetValue(remote, out var retry))
        {
            retry = new QuicRetry(remote, _quicAgainAfter);
            _overTcp.Add(remote, retry);
            RetryLater(retry);
        }
        else if (retry.Connection == null)
        {
            retry.Failed(); // QUIC connected, but did not last
        }

        retry.Connection = connection;
        LogOverTcp(_logger, connection.Peer.Node, remote);
    }

    private void Returned(IPEndPoint remote)
    {
        if (_overTcp.TryGetValue(remote, out var retry) && retry.Connection is { } former)
        {
            retry.Connection = null;
            LogBack(_logger, former.Peer.Node, remote);
        }
    }

    /// <summary>Logs why an attempt to return to QUIC has failed. Warns once when no peer is connected over QUIC and UDP seems to be dropped.</summary>
    private void ExplainFailure(QuicRetry retry, ITransportConnection attempt)
    {
        if (attempt.GetStatistics().PacketsReceived > 0)
        {
            // UDP works. A peer of 0.3.0 does not name its provider, and this is what System.Net.Quic looks like.
            LogProviderOnce(retry, "a UDP port that answers, but no QUIC handshake completes");
        }
        else if (!_isSecond && !_isWarned && _overPreferred.Count == 0)
        {
            _isWarned = true;
            LogNoUdp(_logger, LocalEndPoint.Port);
        }
    }

    private void LogProviderOnce(QuicRetry retry, string provider)
    {
        if (retry is { IsProviderLogged: false, Connection: { } connection })
        {
            retry.IsProviderLogged = true;
            LogOtherProvider(_logger, connection.Peer.Node, retry.Remote, provider);
        }
    }

    private void RetryLater(QuicRetry retry) => _tcp.Loop.Post(retry.Pause, () => TryQuic(retry));

    /// <summary>Dials over QUIC, if the peer is still connected over TCP. On the thread of TCP.</summary>
    private void TryQuic(QuicRetry retry)
    {
        lock (_lock)
        {
            if (retry.Connection is not { IsOpen: true } connection)
            {
                _overTcp.Remove(retry.Remote); // the peer is connected over QUIC, has left, or dials this node itself
                return;
            }

            if (connection.PeerProvider is { } provider && provider != _quicProvider)
            {
                LogProviderOnce(retry, provider == TransportProvider.System ? "System.Net.Quic, which cannot connect to ngtcp2" : "no QUIC");
                retry.Failed();
                RetryLater(retry); // only to notice the end of the connection
                return;
            }

            try
            {
                _retries.Add(_quic.Connect(retry.Remote, connection.Peer.Node), retry);
            }
            catch (ObjectDisposedException)
            {
                // The endpoint is being disposed.
            }
        }
    }

    [LoggerMessage(2590, LogLevel.Warning, "TCP port {Address} is taken: nodes without QUIC, or behind a firewall that drops UDP, cannot connect to this one. {Problem}")]
    private static partial void LogNoTcpPort(ILogger logger, IPEndPoint address, string problem);

    [LoggerMessage(2594, LogLevel.Warning, "UDP port {Port} cannot be shared, so byte streams use TCP: {Problem}")]
    private static partial void LogNotShared(ILogger logger, int port, string problem);

    [LoggerMessage(2593, LogLevel.Warning, "All nodes are connected over TCP, none over QUIC: check whether a firewall drops UDP port {Port}")]
    private static partial void LogNoUdp(ILogger logger, int port);

    [LoggerMessage(2591, LogLevel.Information, "{Node} at {Address} is connected over TCP, because QUIC did not connect")]
    private static partial void LogOverTcp(ILogger logger, string node, IPEndPoint address);

    [LoggerMessage(2595, LogLevel.Information, "{Node} at {Address} stays connected over TCP: it has {Provider}")]
    private static partial void LogOtherProvider(ILogger logger, string node, IPEndPoint address, string provider);

    [LoggerMessage(2592, LogLevel.Information, "{Node} at {Address} is connected over QUIC again")]
    private static partial void LogBack(ILogger logger, string node, IPEndPoint address);
}
