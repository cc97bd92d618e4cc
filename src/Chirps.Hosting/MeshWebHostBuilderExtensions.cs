using Chirps.Hosting.Streams;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>Makes the HTTP endpoints of a program available to other nodes by name.</summary>
public static class MeshWebHostBuilderExtensions
{
    /// <summary>
    /// Serves the program's HTTP endpoints also to the other nodes, which pass the service name to <c>CreateHandler</c>. Supports HTTP/1.1 and HTTP/2. The addresses that the program listens
    /// on do not change, and no port is opened. Requires <c>AddChirps</c>.
    /// </summary>
    /// <remarks>
    /// All nodes of the mesh can call all endpoints, unless authorization restricts them; see <see cref="MeshAuthenticationExtensions.AddMesh"/>.
    /// Requests have the scheme <c>https</c>, because they are encrypted.
    /// </remarks>
    /// <param name="builder">The web host.</param>
    /// <param name="service">The service name: 1 to 255 bytes of UTF-8. To add another name, call this method again.</param>
    /// <exception cref="InvalidOperationException">The web host has no server yet. Call <c>UseKestrel</c> first.</exception>
    public static IWebHostBuilder ListenOnMesh(this IWebHostBuilder builder, string service)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(service);
        return builder.ConfigureServices(services =>
        {
            services.AddSingleton(new MeshEndPoint(service));
            if (services.Any(static one => one.ServiceType == typeof(MeshServer)))
            {
                return;
            }

            var server = services.LastOrDefault(static one => one.ServiceType == typeof(IServer))
                ?? throw new InvalidOperationException("The web host has no server yet. Call UseKestrel before ListenOnMesh.");
            services.AddSingleton(provider => new MeshServer(Create(server, provider), provider, provider.GetServices<MeshEndPoint>()));
            services.AddSingleton<IServer>(static provider => provider.GetRequiredService<MeshServer>());
        });
    }

    private static IServer Create(ServiceDescriptor server, IServiceProvider provider) => (IServer)(
        server.ImplementationInstance
        ?? server.ImplementationFactory?.Invoke(provider)
        ?? ActivatorUtilities.CreateInstance(provider, server.ImplementationType!));
}
