namespace Chirps.Tests.Cluster;

/// <summary>A cluster of three silos for tests that neither stop a silo nor change the members.</summary>
public sealed class SharedSilos : IAsyncLifetime
{
    public const string Collection = "Shared silos";

    internal SiloCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync() => Cluster = await SiloCluster.StartAsync(options: SiloCluster.WithoutDeaths, isDurable: true);

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[CollectionDefinition(SharedSilos.Collection)]
public sealed class SharedSilosTests : ICollectionFixture<SharedSilos>;
