using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Tests.Documents;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Cluster;

/// <summary>A silo of the cluster whose program does not call <c>AddChirps</c>.</summary>
[Trait("Group", "waits")]
public sealed class BareSiloTests
{
    /// <summary>By default, Orleans would place a third of them on the silo without a node.</summary>
    private const int Topics = 24;

    [Fact]
    [Expects(LogEvent.SiloWithoutNode, "Orleans.Runtime.Messaging.MessageCenter", "message_drops:no_subscriber")]
    public async Task A_silo_without_a_node_is_reported_and_gets_no_grain_that_needs_one()
    {
        var log = new RecordingLogger();
        await using var cluster = await SiloCluster.StartAsync(silos: 2, after: silo => silo.Services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)));
        var bare = await cluster.AddBareAsync(static _ => { });
        await MeshFixture.Eventually(
            "each other silo warns of it",
            () => log.At(LogLevel.Warning).Count(text => text.Contains($"{bare.SiloAddress} of this Orleans cluster has no mesh node", StringComparison.Ordinal)) == 2);

        var heard = await Task.WhenAll(Enumerable.Range(0, Topics).Select(number => SiloCluster.SubscribeAsync<MeshMessage>(cluster.Silos[number % 2], ChirpsStreams.Messages($"t-{number}"))));
        var results = await Task.WhenAll(Enumerable.Range(0, Topics).Select(number => SendAsync(cluster, $"t-{number}")));
        var grains = cluster.Silos[0].ServiceProvider.GetRequiredService<IGrainFactory>();
        var members = await Task.WhenAll(Enumerable.Range(0, Topics).Select(number => grains.GetGrain<INodeGrain>($"node-{number}").Info()));

        Assert.All(results, static result => Assert.Equal(Outcome.Delivered, result.Outcome));
        Assert.All(members, Assert.Null);
        foreach (var subscription in heard)
        {
            await subscription.Until("the message has come", static all => all.Length == 1);
        }

        Assert.Equal(FailureReason.NoSubscriber, (await SendAsync(cluster, "other")).Reason);
    }

    [Fact]
    [Expects(LogEvent.SiloWithoutNode, "Orleans.Runtime.Messaging.MessageCenter")]
    public async Task Clients_can_connect_to_a_silo_without_a_node_if_it_is_set_up_as_documented()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 2);
        _ = await cluster.AddBareAsync(OrleansExample.ConfigureOtherSilo);

        var heard = await Task.WhenAll(Enumerable.Range(0, Topics).Select(number => cluster.SubscribeAsync<MeshMessage>(ChirpsStreams.Messages($"t-{number}"))));
        var nodes = await Task.WhenAll(Enumerable.Range(0, Topics).Select(_ => cluster.Client.GetGrain<IMeshGrain>(IMeshGrain.LocalKey).Self()));
        _ = await Task.WhenAll(Enumerable.Range(0, Topics).Select(number => SendAsync(cluster, $"t-{number}")));

        Assert.Equal(Topics, nodes.Length);
        foreach (var subscription in heard)
        {
            await subscription.Until("the message has come", static all => all.Length == 1);
        }
    }

    private static async Task<SendResult> SendAsync(SiloCluster cluster, string topic)
        => await cluster.Outside.SendAsync(MemberId.Parse(SiloCluster.View(cluster.Silos[0]).Self.Node.Value), "x"u8.ToArray(), Profile.Control, topic);
}
