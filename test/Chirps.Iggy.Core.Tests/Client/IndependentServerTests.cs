using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Client;

/// <summary>The client against an independent server of protocol 0.12.</summary>
[Trait("Group", "processes")]
public sealed class IndependentServerTests
{
    [IndependentServerFact]
    public async Task Streams_topics_messages_offsets_and_groups_work()
    {
        await using var server = await IndependentServer.StartAsync();
        await using var client = new IggyClient(server.Options);
        await client.CreateStreamAsync("s");
        await client.CreateTopicAsync("s", "old", 2);
        await client.UpdateTopicAsync("s", "old", "t", new());
        await client.CreateGroupAsync("s", "t", "g");
        await client.JoinGroupAsync("s", "t", "g");
        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(2));

        Assert.Equal([1, 2], await ServerKit.PollAsync(client, PollingStrategy.First));
        await client.StoreOffsetAsync(IggyConsumer.Of("reader"), "s", "t", 0, 0);
        Assert.Equal([2], await ServerKit.PollAsync(client, PollingStrategy.Next));
        Assert.Equal([1, 2], await ServerKit.PollAsync(client, IggyConsumer.Group("g"), PollingStrategy.Next, 10, partition: 0));
        Assert.Equal(2, (await client.GetTopicAsync("s", "t"))!.Partitions.Count);
        Assert.Equal("t", Assert.Single((await client.GetStreamAsync("s"))!.Topics).Name);
        Assert.Equal("0.10.0", (await client.GetStatsAsync()).ServerVersion);
        Assert.Single((await client.GetClusterAsync()).Nodes);
        Assert.Null(await client.GetOffsetAsync(IggyConsumer.Of("reader"), "s", "missing", 0));
    }

    [IndependentServerFact]
    public async Task The_client_uses_the_older_patch_version_of_a_server()
    {
        await using var server = await IndependentServer.StartAsync("--pv", "0.12.0");
        await using var client = new IggyClient(server.Options);
        await client.CreateStreamAsync("s");
        await client.CreateTopicAsync("s", "t", 1);

        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));

        Assert.Equal([1], await ServerKit.PollAsync(client, PollingStrategy.First));
        Assert.Single((await client.GetTopicAsync("s", "t"))!.Partitions);
    }
}
