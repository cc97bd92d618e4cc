using Chirps.Grains.Networking;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Chirps.Grains;

/// <summary>Carries Orleans' connections over the mesh.</summary>
public static class ChirpsNetworkingExtensions
{
    /// <summary>
    /// Sends the traffic between silos, and from clients that are nodes of the mesh, over byte streams of the mesh, which mutual TLS protects. Silos and clients without this are still
    /// reached over TCP, until the options close the ports.
    /// </summary>
    /// <param name="silo">A silo with <see cref="ChirpsSiloBuilderExtensions.AddChirps(ISiloBuilder)"/>.</param>
    /// <param name="configure">Changes the options.</param>
    /// <exception cref="NotSupportedException">This version of Orleans is not supported.</exception>
    public static ISiloBuilder UseChirpsNetworking(this ISiloBuilder silo, Action<ChirpsNetworkingOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        Use(silo.Services, configure);
        return silo;
    }

    /// <summary>Sends the client's calls over byte streams of the mesh, to gateways of silos that do the same.</summary>
    /// <param name="client">A client whose host has <c>AddChirps</c>.</param>
    /// <exception cref="NotSupportedException">This version of Orleans is not supported.</exception>
    public static IClientBuilder UseChirpsNetworking(this IClientBuilder client)
    {
        ArgumentNullException.ThrowIfNull(client);
        Use(client.Services, configure: null);
        return client;
    }

    private static void Use(IServiceCollection services, Action<ChirpsNetworkingOptions>? configure)
    {
        services.AddOptions<ChirpsNetworkingOptions>().Configure(options => configure?.Invoke(options));
        services.TryAddSingleton<SiloAddresses>();
        services.TryAddSingleton<TcpFallbackLog>();
        OrleansConnections.Replace(services);
    }
}
