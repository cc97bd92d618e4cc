using Chirps.Node;

namespace Chirps.Tests.Iggy;

internal static class TestServerExtensions
{
    /// <summary>Makes a node use this server and stream.</summary>
    public static void Configure(this TestServer server, MeshOptions options) => (options.Backends.Iggy.Url, options.Backends.Iggy.Stream) = (server.Url, server.Stream);
}
