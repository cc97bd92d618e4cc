using System.Net;
using Chirps.Grains;
using Chirps.Grains.Cluster;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Orleans.TestingHost;

namespace Chirps.Tests.Cluster;

/// <summary>Silos of one Orleans cluster whose nodes have no seeds.</summary>
public sealed class SplitMeshTests
{
    [Fact]
    [Trait("Group", "waits")]
    [Expects(LogEvent.SilosInOtherMesh)]
    public async Task Silos_without_seeds_name_each_other_and_are_degraded_until_they_join()
    {
        await using var mesh = new MeshFixture();
        var builder = new InProcessTestClusterBuilder(2);
        builder.ConfigureSilo((silo, orleans) => mesh.Warnings.Watch(orleans.AddChirps(mesh.Options(silo.SiloName.ToLowerInvariant().Replace('_', '-'))).Services));
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var nodes = cluster.Silos.Select(static silo => silo.ServiceProvider.GetRequiredService<MeshNode>()).ToArray();

        await MeshFixture.Eventually("both report it", () => Array.TrueForAll(nodes, static node => CheckOf(node) is { IsDegraded: true }));
        Assert.StartsWith($"{nodes[1].Membership.Self.Id} (", CheckOf(nodes[0])!.Text, StringComparison.Ordinal);
        Assert.True(nodes[0].Health().IsReady);

        await nodes[0].JoinAsync([nodes[1].Membership.Self.Address.ToString()]);
        await MeshFixture.Eventually("the report ends", () => Array.TrueForAll(nodes, static node => CheckOf(node) is null));
        mesh.Warnings.BeginTeardown();
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public async Task A_silo_outside_of_the_mesh_is_reported_once_after_the_grace_if_it_runs(bool isRunning, int warnings)
    {
        await using var mesh = new MeshFixture();
        var (log, time) = (new RecordingLogger(), new FakeTimeProvider());
        var watch = new SplitMeshWatch(await mesh.StartAsync(mesh.Options("a")), time, log);
        SiloInfo[] others = [new(SiloAddress.New(IPAddress.Loopback, 11111, 1), new NodeId("b"))];
        await watch.CheckAsync(others, _ => Task.FromResult(isRunning));
        Assert.Empty(log.At(LogLevel.Warning));

        time.Advance(SplitMeshWatch.Grace);
        await watch.CheckAsync(others, _ => Task.FromResult(isRunning));
        await watch.CheckAsync(others, _ => Task.FromResult(isRunning));

        Assert.Equal(warnings, log.At(LogLevel.Warning).Count);
    }

    private static HealthCheck? CheckOf(MeshNode node) => node.Health().Checks.FirstOrDefault(static check => check.Name == "silos");
}
