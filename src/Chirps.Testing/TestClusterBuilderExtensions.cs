using System.Collections.Concurrent;
using Chirps.Grains;
using Chirps.Node;
using Microsoft.Extensions.Configuration;
using Orleans.TestingHost;

namespace Chirps.Testing;

/// <summary>Adds a mesh to an Orleans test cluster.</summary>
public static class TestClusterBuilderExtensions
{
    private const string Key = "Chirps.Testing";

    /// <summary>The meshes by the name in the configuration. Orleans creates the configurators and only passes configuration to them.</summary>
    private static readonly ConcurrentDictionary<string, TestMesh> _meshes = new(StringComparer.Ordinal);

    /// <summary>Adds a mesh node to each silo of the cluster, and the streams of the mesh to the client. A silo that the cluster kills is dead in the mesh; one that it stops has left.</summary>
    /// <remarks>A silo that starts with the name of one that has ended, as after <c>RestartSiloAsync</c>, gets its node's name and data.</remarks>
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

    /// <inheritdoc cref="AddChirps(TestClusterBuilder, Action{MeshOptions})" />
    public static TestMesh AddChirps(this InProcessTestClusterBuilder builder, Action<MeshOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var mesh = new TestMesh(configure, static () => { });
        builder.ConfigureSilo((silo, orleans) => TestSiloNode.AddTo(orleans, mesh, silo.SiloName, builder.Options.InitialSilosCount));
        builder.ConfigureClient(static client => client.AddChirpsStreams());
        return mesh;
    }

    private sealed class SiloPart : ISiloConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder)
        {
            var settings = siloBuilder.Configuration;
            var initialSilos = settings.GetValue<int>(nameof(TestClusterOptions.InitialSilosCount));
            TestSiloNode.AddTo(siloBuilder, _meshes[settings[Key]!], settings["Orleans:Name"] ?? "", initialSilos);
        }
    }

    private sealed class ClientPart : IClientBuilderConfigurator
    {
        public void Configure(IConfiguration configuration, IClientBuilder clientBuilder) => clientBuilder.AddChirpsStreams();
    }
}
