using System.Net;

namespace Chirps.Node;

/// <summary>Resolves all addresses of a host, of either family.</summary>
/// <exception cref="System.Net.Sockets.SocketException">The host is unknown, or no name server answers.</exception>
internal delegate Task<IPAddress[]> NameResolver(string host, CancellationToken cancellationToken);
