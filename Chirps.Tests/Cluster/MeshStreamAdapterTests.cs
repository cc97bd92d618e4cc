using Chirps.Grains.MeshStream;

namespace Chirps.Tests.Cluster;

public sealed class MeshStreamAdapterTests
{
    /// <summary>The other silo has confirmed the messages to their senders, and a stopping silo would never deliver them.</summary>
    [Fact]
    public async Task A_silo_that_has_begun_to_stop_refuses_the_events_of_another_one()
    {
        var stream = ChirpsStreams.Messages("orders");
        using var adapter = new MeshStreamAdapter(ChirpsStreams.Provider);
        await RegisterAsync(adapter, stream);
        var isAcceptedBefore = await adapter.TryAddForwardedAsync(stream, ["before"]);

        await adapter.DrainAsync(CancellationToken.None);

        Assert.True(isAcceptedBefore);
        Assert.False(await adapter.TryAddForwardedAsync(stream, ["after"]));
    }

    /// <summary>Acts as Orleans' agents, which ask for events again when they have registered a stream.</summary>
    private static async Task RegisterAsync(MeshStreamAdapter adapter, StreamId stream)
    {
        adapter.Prepare(stream);
        foreach (var queue in adapter.GetStreamQueueMapper().GetAllQueues().Select(adapter.CreateReceiver).Cast<MeshStreamQueue>())
        {
            await queue.GetQueueMessagesAsync(1, new CancellationToken(canceled: true));
            await queue.GetQueueMessagesAsync(1, new CancellationToken(canceled: true));
        }
    }
}
