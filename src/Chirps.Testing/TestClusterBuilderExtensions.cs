using System.Collections.Concurrent;
using Chirps.Grains;
using Chirps.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.TestingHost;

namespace Chirps.Testing;

/// <summary>Adds a mesh to an Orleans test cluster.</summary>
public static class TestClusterBuilderExtensions
{
    private const string Key = "Chirps.Testing";

    /// <summary>The meshes by the name in the configuration. Orleans creates the configurators and only passes configuration to them.</summary>
    private static readonly ConcurrentDictionary<string, TestMesh> _meshes = new(StringComparer.Ordinal);

    /// <summary>Adds a mesh node to each silo of the cluster, and the streams of the mesh to the client. A silo that the cluster kills is dead in the mesh; one that it stops has left.</summary>
    /// <param name="builder">The cluster. Its silos must run in this process.</param>
    /// <param name="configure">Changes the options of each node before it starts.</param>
    /// <returns>The mesh. Dispose it after the cluster.</returns>
    public static TestMesh AddChirps(this TestClusterBuilder builder, Action<MeshOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var name = Guid.NewGuid().ToString("N");
        var mesh = new TestMesh(configure, () => _meshes.TryRemove(name, out _));
        _meshes[name] = mesh;
        builder.ConfigureHostConfiguration(configuration => configuration.AddInMemoryCollection([new(Key, name)]));
        builder.AddSiloBuilderConfigurator<SiloPart>();
        builder.AddClientBuilderConfigurator<ClientPart>();
        return mesh;
    }

    private sealed class SiloPart : ISiloConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder)
        {
            var mesh = _meshes[siloBuilder.Configuration[Key]!];
            var (index, options) = mesh.Next();
            siloBuilder.AddChirps(options);
            siloBuilder.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services => new NodeWatch(services, mesh, index));
        }
    }

    private sealed class ClientPart : IClientBuilderConfigurator
    {
        public void Configure(IConfiguration configuration, IClientBuilder clientBuilder) => clientBuilder.AddChirpsStreams();
    }

    /// <summary>Connects a node to the test network when it starts to listen, and disconnects it when its silo is killed.</summary>
    private sealed class NodeWatch(IServiceProvider services, TestMesh mesh, int index) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle)
        {
            lifecycle.Subscribe(nameof(NodeWatch), ServiceLifecycleStage.ApplicationServices, Connect);
            lifecycle.Subscribe(nameof(NodeWatch), ServiceLifecycleStage.Last, static _ => Task.CompletedTask, DisconnectIfKilled); // this stage stops first
        }

        private Task Connect(CancellationToken cancellationToken)
        {
            mesh.Started(index, services.GetRequiredService<MeshNode>(), services.GetRequiredService<IMesh>());
            return Task.CompletedTask;
        }

        /// <summary>Orleans kills a silo by stopping it with a canceled token. Its node must not announce a graceful leave then.</summary>
        private Task DisconnectIfKilled(CancellationToken cancellationToken)
        {
            if (cancellationToken.IsCancellationRequested)
            {
                mesh.Kill(index);
            }

            return Task.CompletedTask;
        }
    }
}
