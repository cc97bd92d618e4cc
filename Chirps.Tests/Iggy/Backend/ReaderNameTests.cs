using Chirps.Channels.Monitoring;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Tests.Node;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Iggy.Backend;

public sealed class ReaderNameTests
{
    [Fact]
    [Trait("Group", "waits")]
    public async Task Two_nodes_that_use_the_same_reader_name_both_log_a_warning_unless_the_reader_moves_between_them()
    {
        await using var mesh = new MeshFixture();
        var nodes = await mesh.StartAsync("a", "b");
        var logs = new[] { new WarningLog(), new WarningLog() };
        var names = new[] { new ReaderNames(), new ReaderNames() };
        await using var first = new ReaderNameWatch(names[0], nodes[0], TimeProvider.System, logs[0]);
        await using var second = new ReaderNameWatch(names[1], nodes[1], TimeProvider.System, logs[1]);
        using var own = names[0].Use("orders", "a-only");
        using var other = names[1].Use("returns", "billing");
        using var leaving = names[0].Use("orders", "moving", () => [nodes[1].Membership.Self.Id]);
        using var arriving = names[1].Use("orders", "moving", () => [nodes[0].Membership.Self.Id]);

        using var billing = names[0].Use("orders", "billing");
        using var again = names[1].Use("orders", "billing");

        await MeshFixture.Eventually("both are warned", () => logs.All(log => log.Texts.Count > 0));
        Assert.StartsWith("Reader billing of channel orders is in use on a and on b:", Assert.Single(logs[0].Texts), StringComparison.Ordinal);
        Assert.StartsWith("Reader billing of channel orders is in use on b and on a:", Assert.Single(logs[1].Texts), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_name_is_in_use_while_a_feed_reads_with_it()
    {
        var factory = new IggyBackendFactory(NullLoggerFactory.Instance, TimeProvider.System);

        await using (new ChannelFeed(new LinkedChannelServer(factory), "orders", new ChannelStart { Name = "billing" }, new ChannelFeedOptions()))
        await using (new ChannelFeed(new LinkedChannelServer(factory), "orders", new ChannelStart { Name = "chirps.stream.a" }, new ChannelFeedOptions()))
        {
            Assert.Equal([("orders", "billing")], factory.ReaderNames.All.SelectMany(static readers => readers).Select(static reader => (reader.Channel, reader.Name)));
        }

        Assert.Empty(factory.ReaderNames.All);
    }
}
