using System.Net;
using System.Net.Sockets;

namespace Chirps.Quic;

/// <summary>One UDP port that dials and accepts connections of one cluster.</summary>
/// <remarks>All members may be called from any thread, also inside a handler callback. Disposing closes every
/// connection with a close packet, delivers the outstanding <see cref="ITransportHandler.Closed"/> calls, stops the
/// thread and frees all native memory. Inside a callback it only starts this and returns.</remarks>
public interface ITransportEndpoint : IDisposable
{
    /// <summary>The library and its version, for example <c>ngtcp2 1.24.0, OpenSSL 3.5.7</c>.</summary>
    string Provider { get; }

    /// <summary>The features of this provider on this machine.</summary>
    TransportFeatures Features { get; }

    /// <summary>Whether the endpoint works: it is not disposed, and its thread has not failed.</summary>
    bool IsOpen { get; }

    /// <summary>The system's error when every send has failed for some seconds; <see langword="null"/> while sends succeed, or nothing is sent.</summary>
    string? SendProblem => null;

    /// <summary>The address that the socket is bound to, with the actual port.</summary>
    IPEndPoint LocalEndPoint { get; }

    /// <summary>This endpoint's cluster and node, as read from its certificate.</summary>
    TransportIdentity Identity { get; }

    /// <summary>Starts a handshake and returns at once.</summary>
    /// <remarks>The result arrives as <see cref="ITransportHandler.Connected"/>, or as
    /// <see cref="ITransportHandler.Closed"/> with the reason. Streams may be opened and written before that; their bytes
    /// are sent when the handshake allows it. If a session ticket of the expected node is stored, the handshake resumes that
    /// session. If the peer connects over another transport, <see cref="ITransportHandler.Connected"/> is called for another connection, and this one
    /// ends as <see cref="CloseKind.Superseded"/>, or replaces the other later.</remarks>
    /// <param name="remote">The address at which the peer listens. IPv4 addresses are mapped when the endpoint is bound to <c>[::]</c>.</param>
    /// <param name="expectedNode">The node that must answer, or null for any node of the cluster.</param>
    /// <exception cref="ArgumentException">The address family does not fit the bound socket, or the port is 0.</exception>
    /// <exception cref="ObjectDisposedException">The endpoint was disposed.</exception>
    ITransportConnection Connect(IPEndPoint remote, string? expectedNode);

    /// <summary>Like <see cref="Connect"/>, but an endpoint that has QUIC and TCP tries both at once. For a caller that has seen the preferred one fail.</summary>
    /// <param name="remote">The address at which the peer listens.</param>
    /// <param name="expectedNode">The node that must answer, or null for any node of the cluster.</param>
    ITransportConnection ConnectOverBoth(IPEndPoint remote, string? expectedNode) => Connect(remote, expectedNode);

    /// <summary>Replaces the certificate, key and authorities for new handshakes. Open connections keep theirs and stay open.</summary>
    /// <remarks>Session tickets issued before are no longer accepted.</remarks>
    /// <exception cref="TlsMaterialException">The material cannot be used, or names another node. Nothing has changed.</exception>
    void ReplaceCredentials(TlsMaterial material);

    /// <summary>Passes on connections at the endpoint's TCP port that use another protocol, so that a second server does not need another port.</summary>
    /// <remarks>The first byte identifies a connection, which is passed on with all its bytes still unread.</remarks>
    /// <param name="first">The first byte of every connection of that protocol, for example 22 for TLS. Connections of the mesh begin with <c>C</c>.</param>
    /// <param name="take">Receives each socket and owns it. Called on the endpoint's thread, so it must return at once. <see langword="null"/> ends the sharing.</param>
    /// <returns><see langword="false"/> when the endpoint has no TCP port.</returns>
    bool TryShareTcpPort(byte first, Action<Socket>? take) => false;

    /// <summary>
    /// Opens a second endpoint on the same port, with another application protocol. It has its own sockets, thread
    /// and connections, so its traffic does not delay that of this endpoint.
    /// </summary>
    /// <remarks>Only one at a time. Dispose it before this endpoint.</remarks>
    /// <param name="options">The options of the second endpoint; <see cref="QuicEndpointOptions.Bind"/> and <see cref="QuicEndpointOptions.Provider"/> are ignored.</param>
    /// <param name="handler">Called back from the second endpoint's thread.</param>
    /// <returns><see langword="null"/> when the provider cannot share its port.</returns>
    /// <exception cref="SocketException">The system does not allow sharing the port.</exception>
    ITransportEndpoint? OpenBeside(QuicEndpointOptions options, ITransportHandler handler) => null;

    /// <summary>Returns the counters since the endpoint was opened. Never blocks.</summary>
    EndpointStatistics GetStatistics();
}
