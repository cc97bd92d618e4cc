using Chirps.Node;
using Chirps.Tests.Node;

namespace Chirps.Tests.Consensus;

/// <summary>The only voter of two nodes stops, and the other node is not ready for the seat at once.</summary>
[Trait("Group", "waits")]
public sealed class SlowSuccessorTests
{
    [Fact]
    [Expects(LogEvent.VoterWorkFailed)]
    public async Task The_only_successor_is_asked_again_if_it_has_not_answered_in_time()
    {
        await using var mesh = new VoterMesh { Seeds = "a" };
        await mesh.StartAsync("a");
        await mesh.VoteAsync("a");
        await mesh.StartAsync("b");
        await mesh.WriteAsync('b', "kept");
        await MeshFixture.Eventually("a knows that b can vote", () => mesh.Get<MeshNode>('a').ClusterState.Count(static state => state.Find(ReservedKeys.Voter)?.Value.Length > 10) == 2);

        // While b cannot write this file, it does not answer the request to join.
        var obstacle = Directory.CreateDirectory(Path.Combine(mesh.DiskOf('b'), "group"));
        var stopping = mesh.StopAsync("a");
        await MeshFixture.Eventually("the first request has failed", () => mesh.Log.Any(static line => line.Contains("[6004]", StringComparison.Ordinal)));
        obstacle.Delete();
        await stopping;

        Assert.Contains('b', mesh.VotersOf('b'));
        await mesh.VoteAsync("b");
        Assert.Equal("kept", await mesh.ReadAsync('b'));
    }
}
