namespace Chirps.Tests.Node;

public sealed class RandomIdsTests
{
    [Fact]
    public void The_ids_of_durable_messages_are_distinct_UUIDs_of_version_4()
    {
        var ids = ParallelEnumerable.Range(0, 1000).Select(static _ => RandomIds.Next()).ToList();

        Assert.Distinct(ids);
        Assert.All(ids, static id => Assert.Equal((4, 0b10), (id.Version, id.Variant >> 2)));
    }
}
