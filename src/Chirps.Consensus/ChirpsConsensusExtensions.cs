using System.Diagnostics.CodeAnalysis;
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
    /// <summary>Adds <see cref="ILeases"/>, <see cref="IOwners"/> and <see cref="IAgreedValues"/>. Call it and <c>AddChirps</c> on every node that uses them.</summary>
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
        services.AddSingleton(CreateHolder);
        services.AddPart<LeaseService>();
        services.AddSingleton<ILeases>(static provider => provider.GetRequiredService<LeaseService>());
        services.AddPart<IAgreedValues, ValueService>();
        services.AddPart<IOwners, OwnerService>();
        services.AddPart<RunStore>();
        services.GuardLogger<Scheduler>();
        services.AddPart<Scheduler>();
        services.GuardLogger<ClassRunner>();
        services.AddPart<ClassRunner>();
        services.AddPart<HeldLeases>();
        services.AddPart<IMeshEndpoints, LeaseEndpoints>();
        services.AddSingleton<ConsensusHostedService>().AddHostedService(static provider => provider.GetRequiredService<ConsensusHostedService>());
        return services;
    }

    private static void AddVoter(IServiceCollection services) => services
        .AddSingleton(new InitialKeyValue(ReservedKeys.Voter, Encoding.UTF8.GetBytes(VoterView.Starting)))
        .AddSingleton(static provider => new InitialKeyValue(SharedSettings.Consensus, provider.GetRequiredService<ConsensusOptions>().EncodeShared()))
        .AddSingleton(static provider => new ConsensusLog(provider.GetRequiredService<RepeatedWarnings>().CreateLogger("Chirps.Consensus").Guarded()))
        .AddSingleton(static provider => new RequestQuotas(provider.GetRequiredService<INodeContext>().Options.Raft.Requests))
        .AddSingleton(static provider => new VoterDisk(DirectoryOf(provider.GetRequiredService<ConsensusOptions>(), provider.GetRequiredService<INodeContext>())))
        .AddPart<LocalReplica>()
        .AddPart<MeshObserver>()
        .AddPart<KnownGroup>()
        .AddSingleton(CreateMetrics)
        .AddPart<VoterChannel>()
        .AddPart<ConsensusNode>()
        .AddPart<VoterNode>();

    private static IServiceCollection AddPart<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(this IServiceCollection services)
        where T : class => services.AddPart<T, T>();

    /// <summary>Adds a singleton that needs the node. It has a factory, because the container would report a missing node as a list of internal types.</summary>
    private static IServiceCollection AddPart<TService, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(this IServiceCollection services)
        where TService : class
        where T : TService
        => services.AddSingleton<TService>(static provider => provider.GetService<IServiceProviderIsService>()?.IsService(typeof(INodeContext)) == false
            ? throw new InvalidOperationException("Leases, locks and agreed values need a mesh node. Also call builder.Services.AddChirps(builder.Configuration).")
            : ActivatorUtilities.CreateInstance<T>(provider));

    private static SessionHolder CreateHolder(IServiceProvider provider)
    {
        // A node that has left can renew nothing, so its holders learn of the loss at once.
        var holder = new SessionHolder(provider.GetRequiredService<ConsensusClient>());
        provider.GetRequiredService<INodeContext>().Ended.UnsafeRegister(_ => holder.StopAsync(new CancellationToken(canceled: true)), null);
        return holder;
    }

    private static ConsensusMetrics CreateMetrics(IServiceProvider provider)
    {
        var (mesh, group, replica) = (provider.GetRequiredService<INodeContext>(), provider.GetRequiredService<KnownGroup>(), provider.GetRequiredService<LocalReplica>());
        var quotas = provider.GetRequiredService<RequestQuotas>();
        return new ConsensusMetrics(mesh.Metrics, () => group.IsVoter && group.HasLeader, () => group.IsUsed, quotas, () => replica.Running?.Hook.Usage ?? default);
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
