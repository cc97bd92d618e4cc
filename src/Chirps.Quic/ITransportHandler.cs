using System.Diagnostics.CodeAnalysis;

namespace Chirps.Quic;

/// <summary>Receives the events of a transport.</summary>
/// <remarks>All callbacks of an endpoint come from its own thread, one at a time. They must return quickly and must not
/// block; every method of connections and streams may be called from them. An exception is logged and closes its connection
/// with the transport error INTERNAL_ERROR; other connections are not affected. Spans are valid only during the call.</remarks>
[SuppressMessage("Naming", "CA1716", Justification = "'end' is what RFC 9000 calls it; the handler is implemented in C#.")]
public interface ITransportHandler
{
    /// <summary>A client with a session ticket has sent data in its first flight; its streams may follow before
    /// <see cref="Connected"/>.</summary>
    /// <remarks><see cref="ITransportConnection.Peer"/> is valid: its certificate was verified when the ticket was issued, and again now. What
    /// arrives before <see cref="Connected"/> may be a replay by an attacker: do only what is harmless twice.
    /// <see cref="Connected"/> or <see cref="Closed"/> follows.</remarks>
    void EarlyDataStarted(ITransportConnection connection);

    /// <summary>The handshake is done, and each side has accepted the other's certificate.</summary>
    void Connected(ITransportConnection connection);

    /// <summary>The connection has ended; the last callback for it.</summary>
    /// <remarks>Called exactly once for each connection from <see cref="ITransportEndpoint.Connect"/>, and for each incoming one
    /// for which <see cref="EarlyDataStarted"/> or <see cref="Connected"/> was called, or in which either side refused the other.</remarks>
    void Closed(ITransportConnection connection, CloseInfo info);

    /// <summary>The peer opened a stream. Data follows in <see cref="StreamData"/>.</summary>
    void StreamOpened(ITransportStream stream);

    /// <summary>Bytes arrived in order.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="data">May be empty together with <paramref name="end"/>.</param>
    /// <param name="end">Whether the peer has completed its direction: no more data follows.</param>
    void StreamData(ITransportStream stream, ReadOnlySpan<byte> data, bool end);

    /// <summary>After a refused write, the stream has room again.</summary>
    void StreamWritable(ITransportStream stream);

    /// <summary>The stream has ended: completed, reset, or with its connection (then before <see cref="Closed"/>). The last callback for it.</summary>
    void StreamClosed(ITransportStream stream);

    /// <summary>A datagram arrived.</summary>
    void DatagramReceived(ITransportConnection connection, ReadOnlySpan<byte> datagram);

    /// <summary>All packets of this connection in one receive batch were handled: a good moment to write acknowledgements.</summary>
    void BatchEnded(ITransportConnection connection);
}
