using System.Net;
using Chirps.Consensus;
using Chirps.Hosting;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Serialization;

namespace Chirps.Clustering;

/// <summary>Configures Orleans clusters whose membership table is stored by the mesh.</summary>
public static class ChirpsClusteringExtensions
{
    /// <summary>
    /// Stores the membership table in the mesh, so the cluster needs no database. Call it on every silo of the cluster, after <c>AddChirps</c>.
    /// It also adds <see cref="ILeases"/>, <see cref="IOwners"/> and <see cref="IAgreedValues"/>.
    /// </summary>
    /// <param name="silo">A silo with a mesh node.</param>
    /// <param name="configure">Changes the consensus options.</param>
    public static ISiloBuilder UseChirpsClustering(this ISiloBuilder silo, Action<ConsensusOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        silo.Services.AddChirpsConsensus(configure);

        // Orleans records the shutdown of the silo in the table, so the voter and the node must stop after the silo.
        silo.Services.Remove(silo.Services.Single(static service => service.ImplementationType == typeof(ConsensusHostedService)));
        silo.Services.AddSingleton<ConsensusHostedService>();
        silo.Services.AddSingleton<NodeOutlivesSilo>();
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, TableLifetime>();
        silo.Services.AddHostedService<VoterShutdown>();
        silo.Services.AddSingleton(static services => new TableStore(
            new Lazy<IAgreedValues>(services.GetRequiredService<IAgreedValues>),
            services.GetRequiredService<Serializer>(),
            services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value.MaxJoinAttemptTime,
            services.GetRequiredService<TimeProvider>(),
            services.GetRequiredService<ILogger<MeshMembershipTable>>()));
        silo.Services.AddSingleton(static services => new MeshMembershipTable(
            services.GetRequiredService<TableStore>(),
            new Lazy<MeshNode>(services.GetRequiredService<MeshNode>),
            services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId,
            services.GetRequiredService<ILocalSiloDetails>().SiloAddress,
            services.GetRequiredService<IFatalErrorHandler>(),
            services.GetRequiredService<TimeProvider>(),
            services.GetRequiredService<ILogger<MeshMembershipTable>>()));
        silo.Services.AddSingleton<IMembershipTable>(static services => services.GetRequiredService<MeshMembershipTable>());
        return silo;
    }

    /// <summary>Finds the gateways of the silos by host name. A name can resolve to several addresses, and is resolved again every minute. Names that do not resolve are skipped.</summary>
    /// <param name="client">A client outside the mesh.</param>
    /// <param name="gateways">The gateways, each as <c>host:port</c>, for example <c>silos.default.svc:30000</c>.</param>
    /// <exception cref="ArgumentException">A gateway is not <c>host:port</c>.</exception>
    public static IClientBuilder UseChirpsClustering(this IClientBuilder client, params string[] gateways)
    {
        ArgumentNullException.ThrowIfNull(client);
        var names = NamedGateways.Parse(gateways);
        client.Services.AddSingleton<IGatewayListProvider>(services => new NamedGateways(names, Dns.GetHostAddressesAsync, TimeProvider.System, services.GetRequiredService<ILogger<NamedGateways>>()));
        return client;
    }
}
