using Chirps.Grains.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace Chirps.Tests.Cluster;

/// <summary>Calls of one node by <see cref="IMeshGrain.KeyOf"/>.</summary>
[Collection(SharedSilos.Collection)]
public sealed class NodeKeyTests(SharedSilos shared)
{
    private readonly SiloCluster _cluster = shared.Cluster;

    private NodeId[] Nodes => [.. _cluster.Silos.Select(SiloCluster.IdOf)];

    private IGrainFactory[] Callers => [_cluster.Client, .. _cluster.Silos.Select(SiloCluster.Grains)];

    [Fact]
    public async Task The_client_and_every_silo_reach_the_named_node()
    {
        var answers = await Task.WhenAll(Callers.SelectMany(caller => Nodes.Select(node => Mesh(caller, node).Self())));

        Assert.Equal(Callers.SelectMany(_ => Nodes), answers.Select(static self => self.Id));
    }

    [Fact]
    public async Task A_key_value_is_written_on_the_named_node_only()
    {
        await Mesh(_cluster.Client, Nodes[2]).SetState("chosen", "yes"u8.ToArray());

        var outcomes = await Task.WhenAll(Nodes.Select(node => Mesh(_cluster.Client, node).DeleteState("chosen")));

        Assert.Equal([StateOutcome.Unchanged, StateOutcome.Unchanged, StateOutcome.Written], outcomes);
    }

    [Fact]
    public async Task A_message_comes_from_the_named_node()
    {
        using var inbox = _cluster.Outside.Subscribe("by-name");

        var receipt = await Mesh(_cluster.Client, Nodes[1]).SendTo(new NodeId("outside"), "x"u8.ToArray(), MessageProfile.Control, "by-name");

        Assert.Equal(SendOutcome.Delivered, receipt.Outcome);
        Assert.Equal(Nodes[1].Value, (await inbox.Messages.ReadAsync()).From.ToString());
    }

    [Theory]
    [InlineData("outside")]
    [InlineData("unknown")]
    public async Task Calls_fail_if_no_silo_hosts_the_node(string name)
    {
        var failures = await Task.WhenAll(Callers.Select(caller => Assert.ThrowsAsync<NodeNotFoundException>(() => Mesh(caller, new NodeId(name)).Leave())));

        Assert.All(failures, failure => Assert.Equal(name, failure.Node.Value));
    }

    [Fact]
    public async Task Invalid_keys_and_arguments_are_reported_to_the_caller()
    {
        Assert.Throws<ArgumentException>(static () => IMeshGrain.KeyOf(default));
        await Assert.ThrowsAsync<ArgumentException>(() => _cluster.Client.GetGrain<IMeshGrain>("chirps.node/no name").Self());
        await Assert.ThrowsAnyAsync<ArgumentException>(() => Mesh(Callers[1], Nodes[1]).SendTo(Nodes[0], default, MessageProfile.Control, ""));
    }

    [Fact]
    public async Task A_node_name_without_the_prefix_is_a_local_key()
    {
        var self = await SiloCluster.Grains(_cluster.Silos[0]).GetGrain<IMeshGrain>(Nodes[1].Value).Self();

        Assert.Equal(Nodes[0], self.Id);
    }

    [Fact]
    [Expects("Orleans.Messaging", "Polly")]
    [Trait("Group", "waits")]
    public async Task A_silo_that_ignores_keys_does_not_execute_the_call_for_another_node()
    {
        await using var older = await SiloCluster.StartAsync(silos: 1, after: static silo => silo.Services
            .PostConfigure<SiloMessagingOptions>(static messaging => messaging.AssumeHomogenousSilosForTesting = false)
            .PostConfigure<GrainTypeOptions>(static types => types.Interfaces.Remove(typeof(IAddressedMeshGrain))));

        var failure = await Assert.ThrowsAnyAsync<OrleansException>(() => Mesh(older.Client, new NodeId("other")).Leave());

        Assert.Contains("No active nodes are compatible", failure.Message, StringComparison.Ordinal);
        Assert.Equal(MemberState.Alive, (await older.Client.GetGrain<IMeshGrain>(IMeshGrain.LocalKey).Self()).State);
    }

    private static IMeshGrain Mesh(IGrainFactory caller, NodeId node) => caller.GetGrain<IMeshGrain>(IMeshGrain.KeyOf(node));
}
