using Chirps.Iggy.Adapter;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Backend;

public sealed class ChannelMakerTests
{
    [Fact]
    public async Task A_channel_of_an_older_client_has_the_durability_of_the_server()
    {
        await using var kit = await ServerKit.StartAsync();
        await kit.ConnectWithTopicAsync();
        var client = kit.Connect(IggyDialect.Vsr);
        await client.ConnectAsync();
        var doubts = new List<string>();

        await ChannelMaker.PartitionsAsync(client, "s", "t", 1, default, new IggyStoreSettings { OnCaveat = doubts.Add }, CancellationToken.None);

        Assert.Empty(doubts);
    }
}
