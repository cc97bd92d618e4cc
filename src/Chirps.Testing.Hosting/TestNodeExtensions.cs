using Chirps.Hosting;
using Chirps.Node;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Testing;

/// <summary>Isolates the node of an application that a <c>WebApplicationFactory</c> starts.</summary>
public static class TestNodeExtensions
{
    /// <summary>
    /// Makes the application's node a mesh of one, on a free port and in a temporary directory that is deleted with the host. The node ignores the application's seeds, voters,
    /// certificates, Iggy server and database, and keeps its other options.
    /// </summary>
    /// <param name="builder">The builder of <c>WithWebHostBuilder</c> or <c>ConfigureWebHost</c>.</param>
    /// <param name="configure">Changes the options afterwards.</param>
    public static IWebHostBuilder UseChirpsTestNode(this IWebHostBuilder builder, Action<MeshOptions>? configure = null)
        => Isolate(builder, database: null, configure);

    /// <summary>The same, but the node stores its channels in the test's database, in a schema that no other test uses and that is dropped with the host.</summary>
    /// <param name="builder">The builder of <c>WithWebHostBuilder</c> or <c>ConfigureWebHost</c>.</param>
    /// <param name="database">The connection string of the PostgreSQL database that the application's transactions use in this test.</param>
    /// <param name="configure">Changes the options afterwards.</param>
    public static IWebHostBuilder UseChirpsTestNode(this IWebHostBuilder builder, string database, Action<MeshOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(database);
        return Isolate(builder, database, configure);
    }

    private static IWebHostBuilder Isolate(IWebHostBuilder builder, string? database, Action<MeshOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.ConfigureServices(services => services.AddSingleton<INodeIsolation>(_ => new NodeIsolation(database, configure)));
    }
}
