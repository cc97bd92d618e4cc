using Chirps.Engine.Membership;
using Chirps.Grains.Federation;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Federation;

/// <summary>Two Orleans clusters with the same name. Which one keeps it depends on the times that their nodes wait for each other.</summary>
[Collection(TimingGroup.Name)]
public sealed class ClusterNameTests
{
    private readonly RecordingLogger _log = new();

    [Fact]
    [Expects("Orleans")]
    public async Task A_second_cluster_never_gets_the_calls_of_the_first()
    {
        await using var clusters = new ClusterPair { Configure = silo => silo.Services.AddSingleton<ILogger<ClusterAnnouncer>>(new Recorded(_log)) };
        await clusters.StartPairAsync();
        var stall = clusters.EuFromUs.GetGrain<IStall>("a");
        await stall.Ping();

        var rival = await clusters.StartAsync("rival", "eu", silos: 1);

        await MeshFixture.Eventually("both clusters report the conflict", () => Reports("rival-0") && Reports("eu-0, eu-1"));
        Assert.Equal("eu/a 1 ", await stall.Sell(1, []));
        Assert.DoesNotContain(ClusterPair.ClustersOf(clusters.Us).Known.Single(static one => one.Name == "eu").Nodes, static node => node.Value == "rival-0");
        Assert.Equal(ClusterCallFailure.AmbiguousName, (await Assert.ThrowsAsync<ClusterCallException>(() => ClusterPair.ClustersOf(rival)["us"].GetGrain<IStall>("a").Ping())).Failure);

        await ClusterPair.KillAsync(clusters.Eu, clusters.Eu.Silos[1]);
        await ClusterPair.KillAsync(clusters.Eu, clusters.Eu.Silos[0]);
        await ClusterPair.KnowAsync(clusters.Us, "eu", 0);
        Assert.Equal(ClusterCallFailure.Unreachable, (await Assert.ThrowsAsync<ClusterCallException>(stall.Ping)).Failure);

        // A cluster that starts while the first one is away does not get them either.
        _ = await clusters.StartAsync("third", "eu", silos: 1);
        await MeshFixture.Eventually("the third one waits", ReportsWaiting);
        Assert.Equal(ClusterCallFailure.Unreachable, (await Assert.ThrowsAsync<ClusterCallException>(stall.Ping)).Failure);

        _ = await clusters.StartAsync("eu", "eu");
        await ClusterPair.KnowAsync(clusters.Us, "eu", 2);
        Assert.Equal("eu/a 1 ", await stall.Sell(1, []));
    }

    [Theory]
    [InlineData(MemberStatus.Alive)]
    [InlineData(MemberStatus.Suspect)]
    [Expects("Orleans")]
    public async Task A_second_cluster_that_starts_before_the_first_is_declared_dead_does_not_take_the_name(MemberStatus belief)
    {
        await using var clusters = new ClusterPair { Configure = silo => silo.Services.AddSingleton<ILogger<ClusterAnnouncer>>(new Recorded(_log)) };
        await clusters.StartPairAsync();
        var (observer, crashed) = (ClusterPair.NodeOf(clusters.Us.Silos[0]), clusters.Eu.Silos.Select(ClusterPair.NodeOf).ToArray());
        await Task.WhenAll(crashed.Select(static node => node.DisposeAsync().AsTask()));
        await MeshFixture.Eventually(
            $"both nodes are at least {belief}", () => crashed.All(node => observer.Membership.TryGet(node.Membership.Self.Id, out var member) && member.Status >= belief));

        _ = await clusters.StartAsync("rival", "eu", silos: 1);

        await MeshFixture.Eventually("the second one waits", ReportsWaiting);
        await ClusterPair.KnowAsync(clusters.Us, "eu", 0);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_crashed_cluster_that_has_lost_its_table_does_not_wait_for_its_own_dead_nodes()
    {
        await using var clusters = new ClusterPair();
        await clusters.StartPairAsync();
        var seenByUs = clusters.Us.Silos[0].ServiceProvider.GetRequiredService<ClusterDirectory>();
        await MeshFixture.Eventually("eu-1 names eu-0", () => seenByUs.Cards().Any(static one => one.Card.Peers is ["eu-0"]));
        await ClusterPair.KillAsync(clusters.Eu, clusters.Eu.Silos[1]);
        await ClusterPair.KillAsync(clusters.Eu, clusters.Eu.Silos[0]);
        await ClusterPair.KnowAsync(clusters.Us, "eu", 0);

        _ = await clusters.StartAsync("eu", "eu", silos: 1);

        await ClusterPair.KnowAsync(clusters.Us, "eu", 1);
        Assert.Equal("eu/a 1 ", await clusters.EuFromUs.GetGrain<IStall>("a").Sell(1, []));
    }

    private bool Reports(string nodes) => _log.At(LogLevel.Error).Any(text => text.Contains($"also named 'eu': nodes {nodes}.", StringComparison.Ordinal));

    private bool ReportsWaiting() => _log.At(LogLevel.Warning).Any(static text => text.Contains("does not accept calls from other clusters yet", StringComparison.Ordinal));

    private sealed class Recorded(ILogger log) : ILogger<ClusterAnnouncer>
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
            => log.Log(logLevel, eventId, state, exception, formatter);
    }
}
