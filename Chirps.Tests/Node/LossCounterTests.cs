using Chirps.Engine.Membership;
using Chirps.Hosting.Page;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Node;

/// <summary>The page and <c>chirps_message_drops_total</c> count lost messages, and nothing else.</summary>
public sealed class LossCounterTests
{
    [Fact]
    [Trait("Group", "waits")]
    public async Task Probes_of_a_dead_member_are_no_losses()
    {
        await using var mesh = new MeshFixture();
        var nodes = await mesh.StartAsync("a", "b");

        await nodes[1].DisposeAsync();

        await MeshFixture.Eventually("probes are not sent", () => new CounterText(nodes[0].Metrics.ToPrometheusText()).Sum("swim_packets_unsent_total") > 0);
        Assert.Equal(0, Sample(nodes[0]).Drops);
    }

    [Fact]
    public async Task A_broadcast_and_a_question_of_the_node_itself_need_no_subscriber()
    {
        await using var mesh = new MeshFixture();
        var nodes = await mesh.StartAsync("a", "b");

        var broadcast = await nodes[0].BroadcastAsync(new byte[1], Profile.Control, "t");
        var ping = await nodes[0].SendAsync(MemberId.Parse("b"), new byte[1], Profile.Control, Topics.Ping);

        Assert.Equal((FailureReason.NoSubscriber, FailureReason.NoSubscriber), (Assert.Single(broadcast.Members).Result.Reason, ping.Reason));
        Assert.Equal(0, Sample(nodes[1]).Drops);
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task The_page_has_the_reason_of_each_loss()
    {
        await using var mesh = new MeshFixture();
        var nodes = await mesh.StartAsync("a", "b");

        await nodes[0].SendAsync(MemberId.Parse("b"), new byte[1], Profile.Control, "t");

        Assert.Equal(1, Sample(nodes[1]).Drops);
        Assert.Equal([new PageLoss("no_subscriber", 1)], Sample(nodes[1]).Losses);
    }

    private static PageSample Sample(MeshNode node)
    {
        using var services = new ServiceCollection().AddSingleton(node).BuildServiceProvider();
        return new MeshPageSource(services, TimeProvider.System, dashboard: false, tokenNeeded: false).Sample();
    }
}
