using Chirps.Channels.Groups;

namespace Chirps.Tests.Iggy.Consumers;

public sealed class ConsumerMemoryTests
{
    private const long Budget = 24 << 20;

    [Theory]
    [InlineData(10, 50_000)]
    [InlineData(160, 50_000)]
    [InlineData(1000, 100)]
    public void All_partitions_of_a_node_stay_within_its_memory_and_each_can_read(int partitions, long messageBytes)
    {
        var memory = new ConsumerMemory(Budget);

        memory.AddPartitions(partitions);

        Assert.InRange(partitions * memory.Share, Budget / 2, Budget);
        Assert.InRange(memory.BatchFor(messageBytes) * messageBytes, messageBytes, memory.Share);
        Assert.Equal((1, 1), (memory.BatchFor(messageBytes: 0), memory.BatchFor(Budget)));
    }
}
