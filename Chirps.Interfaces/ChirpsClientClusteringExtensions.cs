using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Messaging;

namespace Chirps.Clustering;

/// <summary>Connects a client to an Orleans cluster whose membership table is stored by the mesh.</summary>
public static class ChirpsClientClusteringExtensions
{
    /// <summary>Finds the gateways of the silos by host name. A name can resolve to several addresses, and is resolved again every minute. Names that do not resolve are skipped.</summary>
    /// <param name="client">A client outside the mesh.</param>
    /// <param name="gateways">The gateways, each as <c>host:port</c>, for example <c>silos.default.svc:30000</c>.</param>
    /// <exception cref="ArgumentException">A gateway is not <c>host:port</c>.</exception>
    public static IClientBuilder UseChirpsClustering(this IClientBuilder client, params string[] gateways)
    {
        ArgumentNullException.ThrowIfNull(client);
        var names = NamedGateways.Parse(gateways);
        return client.UseGateways(() => names);
    }

    /// <summary>Adds gateways whose names are read only if no later provider replaces this one.</summary>
    internal static IClientBuilder UseGateways(this IClientBuilder client, Func<DnsEndPoint[]> names)
    {
        client.Services.AddSingleton<IGatewayListProvider>(
            services => new NamedGateways(names(), Dns.GetHostAddressesAsync, TimeProvider.System, services.GetRequiredService<ILogger<NamedGateways>>()));
        ClusteringChoice.AddTo<IGatewayListProvider, NamedGateways>(client.Services, client.Configuration);
        return client;
    }
}
