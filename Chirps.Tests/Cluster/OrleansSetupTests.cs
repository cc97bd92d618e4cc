using System.Text;
using Chirps.Node;
using Chirps.Tests.Node;

namespace Chirps.Tests.Cluster;

/// <summary>Optional features of Orleans that move grains or intercept their calls.</summary>
[Trait("Group", "waits")]
public sealed class OrleansSetupTests
{
    private readonly string _topic = $"orders-{Guid.NewGuid()}";

    [Fact]
    public Task A_cluster_grows_from_one_silo_to_five() => GrowAsync(from: 1, to: 5, static _ => { });

    [Fact]
    public Task Calls_are_filtered() => GrowAsync(from: 2, to: 3, static silo => silo.AddActivityPropagation().AddIncomingGrainCallFilter(static context => context.Invoke()));

#pragma warning disable ORLEANSEXP001, ORLEANSEXP003 // experimental in Orleans
    [Fact]
    public Task The_grain_directory_is_the_distributed_one() => GrowAsync(from: 2, to: 3, static silo => silo.AddDistributedGrainDirectory());

    [Fact]
    public Task Grains_are_moved_next_to_the_grains_that_they_call() => GrowAsync(from: 2, to: 3, static silo => silo.AddActivationRepartitioner());
#pragma warning restore ORLEANSEXP001, ORLEANSEXP003

    /// <summary>Adds silos. A grain that subscribed before gets every message once, regardless of the silo at which the message arrives.</summary>
    private async Task GrowAsync(int from, int to, Action<ISiloBuilder> setup)
    {
        await using var cluster = await SiloCluster.StartAsync(from, after: setup);
        await cluster.Client.GetGrain<IOrdersListener>(_topic).Listen();
        var sent = 0;
        for (var silos = from; silos <= to; silos++)
        {
            if (silos > from)
            {
                _ = await cluster.AddAsync();
            }

            foreach (var silo in cluster.Silos)
            {
                var result = await cluster.Outside.SendAsync(SiloCluster.Node(silo).Membership.Self.Id, Encoding.UTF8.GetBytes($"{sent++}"), Profile.Control, _topic);
                Assert.Equal(Outcome.Delivered, result.Outcome);
            }

            Assert.All((await cluster.Outside.BroadcastAsync(Encoding.UTF8.GetBytes($"{sent++}"), Profile.Control, _topic)).Members, static one => Assert.Equal(Outcome.Delivered, one.Result.Outcome));
        }

        await MeshFixture.Eventually("all have come", () => OrdersListener.Heard(_topic).Count >= sent);
        Assert.Equal(Enumerable.Range(0, sent), OrdersListener.Heard(_topic).Select(static one => int.Parse(one.Payload.Span, System.Globalization.CultureInfo.InvariantCulture)).Order());
    }
}
