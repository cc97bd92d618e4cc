using Chirps.Testing;
using Orleans.TestingHost;

namespace Chirps.Tests.Cluster;

/// <summary>The package Chirps.Testing, used as in a user's tests.</summary>
[Trait("Group", "waits")]
public sealed class TestMeshTests
{
    [Fact]
    public async Task A_mesh_in_a_test_cluster_exchanges_messages_and_detects_a_death()
    {
        var builder = new TestClusterBuilder(3);
        using var mesh = builder.AddChirps();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        await mesh.JoinedAsync();
        using var greetings = mesh[1].Subscribe<string>("greetings", static (_, _, _) => ValueTask.CompletedTask);

        var receipt = await mesh[0].SendToAsync(mesh[1].Self.Id, "hello", MessageProfile.Control, "greetings");
        mesh.Kill(2);
        await mesh.SeenAsync(0, 2, MemberState.Dead);

        Assert.Equal(SendOutcome.Delivered, receipt.Outcome);
    }

    [Fact]
    public async Task Partitions_heal_and_slow_links_are_slow()
    {
        var builder = new TestClusterBuilder(2);
        using var mesh = builder.AddChirps();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        await mesh.JoinedAsync();

        mesh.Partition(1);
        await mesh.SeenAsync(0, 1, MemberState.Dead);
        mesh.Heal();
        await mesh.JoinedAsync();
        using var greetings = mesh[1].Subscribe<string>("greetings", static (_, _, _) => ValueTask.CompletedTask);
        mesh.Slow(0, 1, TimeSpan.FromMilliseconds(60));
        var start = TimeProvider.System.GetTimestamp();
        var receipt = await mesh[0].SendToAsync(mesh[1].Self.Id, "hello", MessageProfile.Control, "greetings");

        Assert.Equal(SendOutcome.Delivered, receipt.Outcome);
        Assert.InRange(TimeProvider.System.GetElapsedTime(start), TimeSpan.FromMilliseconds(120), TimeSpan.MaxValue);
    }
}
