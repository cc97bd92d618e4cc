using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Tests.Node;

[Collection(nameof(Alone))]
[Trait("Group", TestGroups.Allocations)]
public sealed class AllocationTests
{
    private const int Messages = 20_000;
    private const int SubscriberObject = 80;
    private const int SmallestObject = 24;

    [Fact]
    public async Task A_control_message_allocates_only_one_small_object_for_its_subscriber()
    {
        await using var mesh = new MeshFixture();
        var nodes = await mesh.StartAsync("a", "b");
        using var subscription = nodes[1].Subscribe("t");
        _ = Task.Run(() => Drain(subscription));
        await Task.Run(() => Send(nodes[0], Messages));

        // The minimum of several rounds: other allocations in the process affect some rounds, allocations per message affect all.
        var perMessage = double.MaxValue;
        for (var round = 0; round < 5; round++)
        {
            var before = GC.GetTotalAllocatedBytes(precise: true);
            await Task.Run(() => Send(nodes[0], Messages));
            perMessage = Math.Min(perMessage, (GC.GetTotalAllocatedBytes(precise: true) - before) / (double)Messages);
        }

        // On the thread pool, because the test's synchronization context allocates for each continuation. One object per message belongs to the subscriber; another one would be 24 bytes or more.
        // Timers, membership and the pool account for the rest: they allocate over time, so more on a busy machine.
        Assert.InRange(perMessage, 0, SubscriberObject + SmallestObject - 1);
    }

    private static async Task Send(MeshNode node, int count)
    {
        var target = MemberId.Parse("b");
        var payload = new byte[256];
        var delivered = 0;
        for (var sent = 0; sent < count; sent++)
        {
            // An assertion would allocate for its comparison.
            var result = await node.SendAsync(target, payload, Profile.Control, "t");
            delivered += result.Outcome == Outcome.Delivered ? 1 : 0;
        }

        Assert.Equal(count, delivered);
    }

    private static async Task Drain(MeshSubscription subscription)
    {
        while (true)
        {
            (await subscription.Messages.ReadAsync()).Dispose();
        }
    }
}
