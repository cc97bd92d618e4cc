using Chirps.Channels.Stores;
using Chirps.Hosting.Configuration;
using Chirps.Hosting.Http;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Chirps.Node.Raft;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting;

/// <summary>Adds a mesh node to any .NET host, without Orleans.</summary>
public static class ChirpsServiceCollectionExtensions
{
    /// <summary>Sections below <c>Chirps</c> that the host program or another package reads. They are ignored here, so that both can share a file.</summary>
    internal static readonly string[] HostSections = ["Silo", "Http", "Consensus"];

    /// <summary>
    /// Adds a mesh node, configured by the section <c>Chirps</c>, and registers <see cref="IMesh"/> and <see cref="IMeshNode"/>. The node starts when it is first requested, at the latest with the
    /// host. Services added after it stop before it leaves the mesh. Changes of the configuration are applied to routes and most limits without a restart.
    /// </summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="configuration">The whole configuration. Only the section <c>Chirps</c> is read.</param>
    /// <param name="configure">Changes the options. Called again after each change of the configuration.</param>
    /// <exception cref="MeshConfigurationException">The section has unknown keys or invalid values. The message names each of them.</exception>
    public static IServiceCollection AddChirps(this IServiceCollection services, IConfiguration configuration, Action<MeshOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configuration);
        return services.AddChirps(services.ReadOptions(configuration, configure));
    }

    /// <summary>Adds a mesh node with the given options.</summary>
    /// <inheritdoc cref="AddChirps(IServiceCollection, IConfiguration, Action{MeshOptions})" />
    public static IServiceCollection AddChirps(this IServiceCollection services, MeshOptions options)
    {
        var node = NodeRegistration.Of(services);
        node.Use(options);
        node.RunInHost();
        return services;
    }

    /// <summary>Adds headers from ambient state, such as an <see cref="AsyncLocal{T}"/>, to the messages and requests that the application sends with <see cref="IMesh"/>.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="headers">
    /// Runs within the call that sends, and returns <see langword="null"/> for no headers. A header of the same name in the call's options wins. An exception fails the send.
    /// </param>
    /// <exception cref="InvalidOperationException">The host already has such a callback.</exception>
    public static IServiceCollection AddMeshHeaders(this IServiceCollection services, Func<MessageHeaders?> headers)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(headers);
        if (services.Any(static service => service.ServiceType == typeof(AmbientHeaders)))
        {
            throw new InvalidOperationException("AddMeshHeaders was called twice. Return all headers from one callback.");
        }

        return services.AddSingleton(new AmbientHeaders(headers));
    }

    /// <summary>Reads the options of the node, and applies later changes of the configuration to it.</summary>
    /// <inheritdoc cref="AddChirps(IServiceCollection, IConfiguration, Action{MeshOptions})" path="/exception" />
    internal static MeshOptions ReadOptions(this IServiceCollection services, IConfiguration configuration, Action<MeshOptions>? configure = null)
    {
        var settings = new HostSettings(configuration, configure);
        var options = settings.Read();
        services.AddReload(_ => settings);
        return options;
    }

    /// <summary>Applies changes of these settings to the node.</summary>
    internal static void AddReload(this IServiceCollection services, Func<IServiceProvider, IReloadableSettings> settings)
    {
        services.AddSingleton(settings);
        services.AddHostedService<ConfigurationReloader>();
    }

    /// <summary>Adds the services of the node. <see cref="NodeRegistration"/> adds its options, and what starts it.</summary>
    internal static void AddMeshNode(this IServiceCollection services)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.AddMetrics();
        services.AddLogging();
        services.AddSingleton<RepeatedWarnings>();
        services.CountWarnings<Mesh>();
        services.CountWarnings<RaftTransport>();
        services.AddSingleton(provider => new IggyBackendFactory(provider.GetRequiredService<RepeatedWarnings>(), provider.GetRequiredService<TimeProvider>())
        {
            Hosting = new StoreHostSettings { ShutdownTimeout = provider.GetRequiredService<IOptions<HostOptions>>().Value.ShutdownTimeout },
            OtherStore = provider.GetService<StoreLinkFactory>(),
        });
        services.AddSingleton<IBackendFactory>(provider => provider.GetRequiredService<IggyBackendFactory>());
        services.AddSingleton(provider => provider.GetRequiredService<IggyBackendFactory>().Channels);
        services.AddSingleton<ManagementServer>();
        services.TryAddSingleton<StopPlan>();
        services.AddSingleton<MeshNodeHost>();
        services.AddSingleton(provider => provider.GetRequiredService<MeshNodeHost>().Node);
        services.AddSingleton<IMeshNode>(provider => provider.GetRequiredService<MeshNode>());
        services.AddSingleton<INodeContext>(provider => provider.GetRequiredService<MeshNode>());
        services.AddSingleton(provider => provider.GetRequiredService<INodeContext>().Losses);
        services.AddSingleton<GrainMeter>();
        services.TryAddSingleton<IMeshSerializer>(new JsonMeshSerializer());
        services.AddSingleton(provider => new TypeWarnings(Options(provider).Mesh.StrictTypes, provider.GetRequiredService<MeshNode>().Counters, provider.GetRequiredService<ILogger<Mesh>>()));
        services.AddSingleton(provider => new MessageValues(provider.GetRequiredService<IMeshSerializer>(), SerializersByTopic(services, provider), provider.GetRequiredService<TypeWarnings>()));
        services.AddSingleton<HandlerLifeCycle>();
        services.AddSingleton<Mesh>();
        services.AddSingleton<IMesh>(static provider => provider.GetRequiredService<Mesh>());
        services.AddSingleton<IRaftTransport>(
            provider => new RaftTransport(provider.GetRequiredService<IMeshNode>(), Options(provider).Raft, Options(provider).Limits, provider.GetRequiredService<ILogger<RaftTransport>>()));

        static MeshOptions Options(IServiceProvider provider) => provider.GetRequiredService<MeshOptions>();
    }

    /// <summary>Makes repeated warnings of a service that uses an <see cref="ILogger{T}"/> appear only once in the log.</summary>
    internal static void CountWarnings<T>(this IServiceCollection services)
        => services.AddSingleton<ILogger<T>>(static provider => new Logger<T>(provider.GetRequiredService<RepeatedWarnings>()));

    /// <summary>Keeps the failures of logging providers from a service that uses an <see cref="ILogger{T}"/> in a loop.</summary>
    internal static void GuardLogger<T>(this IServiceCollection services)
        => services.TryAddSingleton<ILogger<T>>(static provider => new Logger<T>(provider.GetRequiredService<ILoggerFactory>().Guarded()));

    /// <summary>Returns the serializers that are registered with a topic as the key.</summary>
    private static Dictionary<string, IMeshSerializer> SerializersByTopic(IServiceCollection services, IServiceProvider provider)
        => services.Where(static service => service.IsKeyedService && service.ServiceType == typeof(IMeshSerializer)).Select(static service => service.ServiceKey).OfType<string>().Distinct()
            .ToDictionary(static topic => topic, topic => provider.GetRequiredKeyedService<IMeshSerializer>(topic));
}
