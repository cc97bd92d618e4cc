using Chirps.Channels.Stores;
using Chirps.Hosting.Configuration;
using Chirps.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting;

/// <summary>
/// The one node of a host, while its services are registered: where its options come from, and what starts it. <c>AddChirps</c> and the providers in Orleans' settings share it, in any order.
/// </summary>
internal sealed class NodeRegistration(IServiceCollection services)
{
    private readonly ServiceDescriptor _hostedService = ServiceDescriptor.Singleton<IHostedService, MeshNodeHostedService>();
    private MeshOptions? _options;
    private (HostSettings Settings, ServiceDescriptor Reloader)? _default;
    private bool _isInSilo;

    /// <summary>Returns the registration of a host. The first call adds the node's services.</summary>
    public static NodeRegistration Of(IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.FirstOrDefault(static service => service.ServiceType == typeof(NodeRegistration))?.ImplementationInstance is NodeRegistration known)
        {
            return known;
        }

        var node = new NodeRegistration(services);
        services.AddSingleton(node).AddSingleton(node.CreateOptions).AddMeshNode();
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService, LateNodeStop>());
        return node;
    }

    /// <summary>Applies what the services of the host decide: the changes of a test, and the store.</summary>
    public static void Complete(MeshOptions options, IServiceProvider provider)
    {
        var isolation = provider.GetService<INodeIsolation>();
        isolation?.Apply(options);
        StoreSeedDefaults.Apply(options);

        if (provider.GetService<StoreLinkFactory>() is null)
        {
            return;
        }

        // A test uses a database only if it names one itself.
        var postgres = options.Backends.Postgres;
        postgres.IsIgnoredByTest = isolation is not null && postgres.ConnectionString.Length == 0;
        if (!postgres.IsIgnoredByTest)
        {
            postgres.Use(options.Backends.Iggy);
        }
    }

    /// <summary>Sets the options that the application has passed to <c>AddChirps</c>.</summary>
    public void Use(MeshOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (_options is not null)
        {
            throw new InvalidOperationException("AddChirps was called twice, but a host can have only one mesh node.");
        }

        HostSettings.ThrowIfInvalid(options);
        _options = options;
        if (_default is { } replaced)
        {
            services.Remove(replaced.Reloader);
        }
    }

    /// <summary>Takes the options from the configuration, unless the application calls <c>AddChirps</c>. They are not read yet, because that call may complete them.</summary>
    public void DefaultTo(IConfiguration configuration)
    {
        if (_options is null && _default is null)
        {
            var settings = new HostSettings(configuration, configure: null);
            var reloader = ServiceDescriptor.Singleton<IHostedService>(provider => ActivatorUtilities.CreateInstance<ConfigurationReloader>(provider, settings));
            services.Add(reloader);
            _default = (settings, reloader);
        }
    }

    /// <summary>Starts and stops the node with the host, unless a silo does that.</summary>
    public void RunInHost()
    {
        if (!_isInSilo)
        {
            services.Add(_hostedService);
        }
    }

    /// <summary>Leaves the start and the stop of the node to a silo.</summary>
    /// <returns><see langword="false"/> if an earlier call has done so.</returns>
    public bool TryRunInSilo()
    {
        var isFirst = !_isInSilo;
        _isInSilo = true;
        services.Remove(_hostedService);
        return isFirst;
    }

    private MeshOptions CreateOptions(IServiceProvider provider)
    {
        var options = _options ?? _default!.Value.Settings.Read();
        Complete(options, provider);
        return options;
    }
}
