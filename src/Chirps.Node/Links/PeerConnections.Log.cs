using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Links;

internal sealed partial class PeerConnections
{
    [LoggerMessage(2100, LogLevel.Information, "peer_connected {Peer} at {Address}, dialed by this node: {Outgoing}, handshake {Handshake}", EventName = "peer_connected")]
    private partial void LogConnected(string peer, string address, bool outgoing, HandshakeKind handshake);

    [LoggerMessage(2101, LogLevel.Information, "peer_disconnected {Peer} at {Address}: {Kind}, code {Code}, {Reason}", EventName = "peer_disconnected")]
    private partial void LogDisconnected(string peer, string address, CloseKind kind, ulong code, string reason);

    [LoggerMessage(2102, LogLevel.Warning, "Refused a peer at {Address}: {Refusal}; it claims to be {Cluster}/{Node}. {Reason}")]
    private partial void LogPeerRefused(string address, PeerRefusal refusal, string? cluster, string? node, string reason);

    [LoggerMessage(2104, LogLevel.Warning, "Closing the connection to {Peer}: it sent invalid data ({Fault})")]
    private partial void LogMalformed(string peer, Chirps.Engine.Messaging.FrameFault fault);

    [LoggerMessage(2107, LogLevel.Warning, "The node at {Address} has the same name as this node, {Self}: neither accepts the other as a member. Give each its own Chirps:Mesh:NodeId and certificate")]
    private partial void LogNamesake(string address, string self);

    [LoggerMessage(2109, LogLevel.Error, "Cannot send packets to other nodes: {Reason}. This node is not ready")]
    private partial void LogCannotSend(string reason);

    [LoggerMessage(2110, LogLevel.Information, "Sending packets to other nodes works again")]
    private partial void LogSendsAgain();
}
