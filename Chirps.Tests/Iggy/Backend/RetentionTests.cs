using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Node;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

public sealed class RetentionTests : IAsyncLifetime
{
    private const string Cluster = "chirps";

    private static readonly string _inbox = DurableChannels.Inbox(MemberId.Parse("b"));

    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task The_configured_retention_also_applies_to_existing_channels()
    {
        var first = await StartAsync(default);
        await first.SendAsync(MemberId.Parse("a"), "x"u8.ToArray(), Profile.Durable, "t");
        var before = await ExpiryAsync(first, DurableChannels.Broadcast);
        await first.DisposeAsync();

        var second = await StartAsync(TimeSpan.FromDays(7));
        _ = await _mesh.Link(second).PartitionsAsync("jobs");

        Assert.Equal(IggyLimits.Unlimited, before);
        await MeshFixture.Eventually("the inbox and the channel of broadcasts have the new retention", async () =>
            await ExpiryAsync(second, DurableChannels.Inbox(MemberId.Parse("a"))) == Microseconds(7) && await ExpiryAsync(second, DurableChannels.Broadcast) == Microseconds(7));
        Assert.Equal(Microseconds(7), await ExpiryAsync(second, "jobs"));
    }

    [Theory]
    [InlineData(7)]
    [InlineData(0)]
    public async Task An_inbox_has_the_retention_of_the_sender_until_its_owner_starts(int days)
    {
        var sender = await StartAsync(TimeSpan.FromDays(1));
        var options = _mesh.Options("b", sender);
        options.Routes = [new RouteOptions { Profile = Profile.Control, Backend = "quic" }]; // without a route for Durable, the node creates no inbox
        var owner = await _mesh.StartAsync(options);
        await MeshFixture.Eventually("the sender knows the owner", () => sender.Membership.Count(MemberStatus.Alive) == 2);
        await owner.DisposeAsync();

        var result = await sender.SendAsync(MemberId.Parse("b"), "x"u8.ToArray(), Profile.Durable, "t", new SendSettings(MeshFixture.WaitTimeout));

        Assert.Equal(Outcome.Persisted, result.Outcome);
        Assert.Equal(Microseconds(1) + 1, await ExpiryAsync(sender, _inbox));
        options = _mesh.Options("b", sender);
        options.Backends.Iggy.Retention = TimeSpan.FromDays(days);
        var back = await _mesh.StartAsync(options);
        using var subscription = back.Subscribe("t");
        Assert.Equal(["x"], await DurableMesh.TakeAsync(subscription, 1));
        await MeshFixture.Eventually("the inbox has the retention of its owner", async () => await ExpiryAsync(sender, _inbox) == (days == 0 ? IggyLimits.Unlimited : Microseconds(days)));
    }

    [Fact]
    public async Task Without_a_configured_retention_an_inbox_keeps_everything_unless_an_operator_has_set_a_limit()
    {
        var sender = await StartAsync(default);
        await _mesh.Link(sender).PartitionsAsync(_inbox);
        Assert.Equal(IggyLimits.Unlimited, await ExpiryAsync(sender, _inbox));
        var own = DurableChannels.Inbox(MemberId.Parse("a"));
        await _mesh.Link(sender).Store!.RetainAsync(own, TimeSpan.FromDays(3), isExplicit: false, CancellationToken.None);
        await sender.DisposeAsync();

        var again = await StartAsync(default);
        await _mesh.Link(again).PartitionsAsync(own);

        Assert.Equal(Microseconds(3), await ExpiryAsync(again, own));
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    [Trait("Group", "waits")]
    public async Task An_inbox_keeps_its_retention_when_it_is_handed_over()
    {
        var first = await _mesh.StartAsync(_mesh.Options("b"));
        await _mesh.ReachesServer(first);
        var late = await StartAsync(TimeSpan.FromDays(1));
        var owner = _mesh.Options("c", late);
        owner.Backends.Iggy.Retention = TimeSpan.FromDays(7);
        var away = await _mesh.StartAsync(owner);
        await _mesh.ReachesServer(away);
        await MeshFixture.Eventually("the owner has an inbox", async () => await _mesh.Link(late).Client!.GetTopicAsync(Cluster, DurableChannels.Inbox(MemberId.Parse("c"))) is not null);
        await away.DisposeAsync();
        await late.SendAsync(MemberId.Parse("c"), "x"u8.ToArray(), Profile.Durable, "t", new SendSettings(MeshFixture.WaitTimeout));

        await late.JoinAsync([first.Membership.Self.Address.ToString()]);

        await MeshFixture.Eventually("both use one server", () => _mesh.Link(late).Host == _mesh.Link(first).Host && _mesh.Link(late).IsConnected && _mesh.Link(first).IsConnected);
        await MeshFixture.Eventually("the inbox is at the other server", async () => await _mesh.Link(first).Client!.GetTopicAsync(Cluster, DurableChannels.Inbox(MemberId.Parse("c"))) is not null);
        Assert.Equal(Microseconds(7), await ExpiryAsync(first, DurableChannels.Inbox(MemberId.Parse("c"))));
    }

    [Theory]
    [InlineData("t", 1)]
    [InlineData("another", 0)]
    public async Task The_newest_entries_of_the_group_log_stay_while_no_consumer_runs(string groupLog, ulong kept)
    {
        await using var kit = await ServerKit.StartAsync(options => options with { RenewalTopic = groupLog });
        var client = await kit.ConnectWithTopicAsync();
        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        await client.UpdateTopicAsync("s", "t", "t", new TopicSettings { ExpiryMicroseconds = 1 });

        await kit.Server.Storage.MaintainAsync();

        Assert.Equal(kept, (await client.GetTopicAsync("s", "t"))!.Topic.Messages);
    }

    [Fact]
    public async Task Only_a_channel_that_is_created_with_a_retention_gets_the_configured_segments()
    {
        var options = _mesh.Options("a");
        (options.Backends.Iggy.SegmentBytes, options.Backends.Iggy.Partitions, options.Backends.Iggy.SendTimeout) = (1 << 20, 1, MeshFixture.WaitTimeout);
        var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);

        await _mesh.Channels(node).RetainAsync("limited", TimeSpan.FromDays(1));
        await _mesh.Channels(node).RetainAsync("limited", TimeSpan.FromDays(2));

        Assert.Equal((2u, 1u), (await FillAsync("limited"), await FillAsync("unlimited")));

        async Task<uint> FillAsync(string channel)
        {
            await _mesh.Channels(node).PublishAsync(channel, new byte[600_000]);
            await _mesh.Channels(node).PublishAsync(channel, new byte[600_000]);
            return (await _mesh.Link(node).Client!.GetTopicAsync(Cluster, channel))!.Partitions[0].Segments;
        }
    }

    private static ulong Microseconds(int days) => (ulong)TimeSpan.FromDays(days).TotalMicroseconds;

    private async Task<MeshNode> StartAsync(TimeSpan retention)
    {
        var options = _mesh.Options("a");
        options.Backends.Iggy.Retention = retention;
        var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);
        return node;
    }

    private async Task<ulong> ExpiryAsync(MeshNode node, string channel) => (await _mesh.Link(node).Client!.GetTopicAsync(Cluster, channel))!.Topic.Settings.ExpiryMicroseconds;
}
