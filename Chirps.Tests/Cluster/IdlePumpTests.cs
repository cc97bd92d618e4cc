using Chirps.Grains;
using Chirps.Grains.Cluster;
using Chirps.Grains.MeshStream;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Cluster;

/// <summary>A silo removes the pump of a topic that has been idle for a minute, with its queue.</summary>
public sealed class IdlePumpTests
{
    [Fact]
    [Trait("Group", "waits")]
    public async Task A_pump_whose_messages_have_waited_for_an_hour_is_not_idle()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 1);
        var (services, node) = (cluster.Silos[0].ServiceProvider, SiloCluster.Node(cluster.Silos[0]));
        var blocked = new TaskCompletionSource<bool?>().Task;
        using var pump = new MessagePump(
            ChirpsStreams.Messages("t"), node.Subscribe("t"), blocked, isOwn: false, node, SiloCluster.View(cluster.Silos[0]), services.GetRequiredService<ClusterLink>(),
            services.GetRequiredService<MeshStreams>(), NullLogger.Instance);
        pump.Settle(true);
        PrivateField.Set(pump, "_activeAt", Environment.TickCount64 - 3_600_000);
        Assert.True(pump.Idle > TimeSpan.FromMinutes(1));

        Assert.Equal(Outcome.Delivered, (await node.SendAsync(node.Membership.Self.Id, "x"u8.ToArray(), Profile.Control, "t")).Outcome);

        Assert.Equal(TimeSpan.Zero, pump.Idle);
    }
}
