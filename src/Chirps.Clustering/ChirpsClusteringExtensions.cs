using System.ComponentModel;
using Chirps.Consensus;
using Chirps.Consensus.Voting;
using Chirps.Hosting;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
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
        if (!silo.Services.Any(static service => service.ServiceType == typeof(MeshMembershipTable)))
        {
            AddTable(silo);
        }

        silo.Services.AddSingleton<IMembershipTable>(static services => services.GetRequiredService<MeshMembershipTable>());
        ClusteringChoice.AddTo<IMembershipTable, MeshMembershipTable>(silo.Services, silo.Configuration);
        return silo;
    }

    /// <inheritdoc cref="ChirpsClientClusteringExtensions.UseChirpsClustering" />
    /// <remarks>For programs that were compiled when this was the extension method. A second extension method would make calls ambiguous.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IClientBuilder UseChirpsClustering(IClientBuilder client, params string[] gateways) => client.UseChirpsClustering(gateways);

    private static void AddTable(ISiloBuilder silo)
    {
        // Orleans records the shutdown of the silo in the table, so the voter and the node must stop after the silo.
        silo.Services.AddSingleton<NodeOutlivesSilo>();
        silo.Services.AddSingleton<VotersRequired>();
        silo.Services.AddSingleton<TableEnd>();
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, TableLifetime>();
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, DuplicateActivations>();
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
    }
}
