using System.Net;
using System.Net.Sockets;

namespace Chirps.Iggy.Embedded;

/// <summary>Accepts the connections of an embedded server.</summary>
internal interface IServerPort : IDisposable
{
    /// <summary>The endpoint that clients connect to.</summary>
    IPEndPoint LocalEndPoint { get; }

    /// <summary>Waits for the next connection. The caller owns the socket.</summary>
    /// <exception cref="SocketException">A connection could not be accepted. The next call may succeed.</exception>
    ValueTask<Socket> AcceptAsync(CancellationToken cancellationToken);
}
