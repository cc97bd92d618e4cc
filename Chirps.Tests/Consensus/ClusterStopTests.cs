namespace Chirps.Tests.Consensus;

/// <summary>A voter waits at most ten seconds for the other silos, and Orleans needs several of them. So this is a test of time.</summary>
[Collection(TimingGroup.Name)]
[Expects(LogEvent.LeaseLost)] // a starting silo holds a lease of half a second, and JIT compilation can pause it for longer
public sealed class ClusterStopTests
{
    [Fact]
    [Expects("Orleans")]
    public async Task Silos_that_stop_at_once_all_record_their_end()
    {
        await using var mesh = new VoterMesh { AreSilos = true };
        await mesh.StartAsync("abc");
        await mesh.VoteAsync("abc");

        await mesh.StopAsync("abc");

        Assert.DoesNotContain(mesh.Log, static entry => entry.StartsWith("Chirps.Clustering", StringComparison.Ordinal) || entry.Contains("[6023]", StringComparison.Ordinal));
        await mesh.StartAsync("bc");
        Assert.Equal((2, 3), (await mesh.RowsAsync('c', SiloStatus.Active), await mesh.RowsAsync('c', SiloStatus.Dead)));
    }
}
