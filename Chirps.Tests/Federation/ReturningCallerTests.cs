using Chirps.Tests.Node;

namespace Chirps.Tests.Federation;

public interface IDownload : IGrainWithIntegerKey
{
    Task<byte[]> Read(int bytes);
}

public sealed class Download : Grain, IDownload
{
    public Task<byte[]> Read(int bytes) => Task.FromResult(new byte[bytes]);
}

/// <summary>A silo that returns from a pause can call another cluster before it is a member again.</summary>
[Trait("Group", "waits")]
public sealed class ReturningCallerTests
{
    [Fact]
    public async Task A_caller_that_is_considered_dead_gets_results_as_messages_and_as_streams()
    {
        await using var clusters = new ClusterPair();
        await clusters.StartPairAsync(static options => options.Open<IDownload>());
        var (caller, download) = (ClusterPair.NodeOf(clusters.Us.Silos[0]), clusters.EuFromUs.GetGrain<IDownload>(0));
        var large = caller.Options.Limits.ControlBytes + 1;
        await download.Read(1);

        using var pause = await MembershipPause.UntilDeadAsync(caller, [.. clusters.Eu.Silos.Select(ClusterPair.NodeOf)]);

        Assert.Equal(10, (await download.Read(10)).Length);
        Assert.Equal(large, (await download.Read(large)).Length);
    }
}
