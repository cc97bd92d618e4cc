using System.Text;
using Chirps.Consensus.Classes;
using Chirps.Consensus.Http;
using Chirps.Consensus.Leases;
using Chirps.Consensus.Owners;
using Chirps.Consensus.Schedules;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Values;
using Chirps.Consensus.Voting;
using Chirps.Hosting;
using Chirps.Hosting.Http;
using Chirps.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Chirps.Consensus;

/// <summary>Adds leases, key owners and agreed values to a host with a mesh node.</summary>
public static class ChirpsConsensusExtensions
{
    /// <summary>Adds <see cref="ILeases"/>, <see cref="IOwners"/> and <see cref="IAgreedValues"/>. Call it after <c>AddChirps</c>, on every node that uses them.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="configure">Changes the options read from the section <c>Chirps:Consensus</c>.</param>
    public static IServiceCollection AddChirpsConsensus(this IServiceCollection services, Action<ConsensusOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (configure is not null)
        {
            services.AddSingleton(configure); // also for a later call, because Orleans' settings can cause the first one
        }

        if (services.Any(static service => service.ServiceType == typeof(VoterNode)))
        {
            return services;
        }

        services.TryAddSingleton(TimeProvider.System);
        services.AddSingleton(ReadOptions);
        AddVoter(services);
        services.AddSingleton(static provider =>
        {
            // The voter opens the channel and follows the mesh. A lease can be requested before the host has started it.
            _ = provider.GetRequiredService<VoterNode>();
            return new ConsensusClient(provider.GetRequiredService<ConsensusNode>());
        });
        services.AddSingleton(static provider => new SessionHolder(provider.GetRequiredService<ConsensusClient>()));
        services.AddSingleton<LeaseService>();
        services.AddSingleton<ILeases>(static provider => provider.GetRequiredService<LeaseService>());
        services.AddSingleton<IAgreedValues, ValueService>();
        services.AddSingleton<IOwners, OwnerService>();
        services.AddSingleton<RunStore>();
        services.GuardLogger<Scheduler>();
        services.AddSingleton<Scheduler>();
        services.GuardLogger<ClassRunner>();
        services.AddSingleton<ClassRunner>();
        services.AddSingleton<HeldLeases>();
        services.AddSingleton<IMeshEndpoints, LeaseEndpoints>();
        services.AddHostedService<ConsensusHostedService>();
        services.AddHostedService<HeldLeasesLifecycle>();
        return services;
    }

    private static void AddVoter(IServiceCollection services) => services
        .AddSingleton(new InitialKeyValue(ReservedKeys.Voter, Encoding.UTF8.GetBytes(VoterView.Starting)))
        .AddSingleton(static provider => new ConsensusLog(provider.GetRequiredService<RepeatedWarnings>().CreateLogger("Chirps.Consensus").Guarded()))
        .AddSingleton(static provider => new RequestQuotas(provider.GetRequiredService<INodeContext>().Options.Raft.Requests))
        .AddSingleton(static provider => new VoterDisk(DirectoryOf(provider.GetRequiredService<ConsensusOptions>(), provider.GetRequiredService<INodeContext>())))
        .AddSingleton<LocalReplica>()
        .AddSingleton<MeshObserver>()
        .AddSingleton<KnownGroup>()
        .AddSingleton(CreateMetrics)
        .AddSingleton<VoterChannel>()
        .AddSingleton<ConsensusNode>()
        .AddSingleton<VoterNode>();

    private static ConsensusMetrics CreateMetrics(IServiceProvider provider)
    {
        var (mesh, group, replica) = (provider.GetRequiredService<INodeContext>(), provider.GetRequiredService<KnownGroup>(), provider.GetRequiredService<LocalReplica>());
        return new ConsensusMetrics(mesh.Metrics, () => group.IsVoter && group.HasLeader, provider.GetRequiredService<RequestQuotas>(), () => replica.Running?.Hook.Usage ?? default);
    }

    private static string DirectoryOf(ConsensusOptions options, INodeContext mesh)
        => options.DataDirectory.Length > 0 ? options.DataDirectory : DataDirectory.FolderOf(mesh.Options.Mesh.DataDirectory, VoterDisk.Kind, mesh.Self);

    private static ConsensusOptions ReadOptions(IServiceProvider provider)
    {
        var options = new ConsensusOptions();
        if (provider.GetService<IConfiguration>() is { } configuration)
        {
            OptionsReader.Read(configuration.GetSection("Chirps:Consensus"), options, static _ => []);
        }

        foreach (var configure in provider.GetServices<Action<ConsensusOptions>>())
        {
            configure(options);
        }

        if (provider.GetService<INodeIsolation>() is not null)
        {
            options.Voters = [];
            options.DataDirectory = "";
        }

        OptionsReader.Read(new ConfigurationBuilder().Build().GetSection("Chirps:Consensus"), options, ConsensusOptions.Problems); // options set in code have the same limits
        return options;
    }
}
