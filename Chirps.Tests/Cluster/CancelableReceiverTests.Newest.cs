using Chirps.Grains.DurableStream;
using Chirps.Grains.MeshStream;
using Orleans.Streams;

namespace Chirps.Tests.Cluster;

public sealed class CancelableReceiverTests
{
    /// <summary>Otherwise a silo that hands over an idle queue takes over no queue of a dead silo until the read times out.</summary>
    [Theory]
    [InlineData(typeof(DurableReceiver))]
    [InlineData(typeof(MeshStreamQueue))]
    public void Orleans_can_cancel_the_read_of_an_idle_queue(Type receiver)
    {
        var read = receiver.GetMethod(nameof(IQueueAdapterReceiver.GetQueueMessagesAsync), [typeof(int), typeof(CancellationToken)]);

        Assert.Contains(read, receiver.GetInterfaceMap(typeof(IQueueAdapterReceiver)).TargetMethods);
    }
}
