using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Iggy.Protocol;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>The supported protocol versions, and the errors for unsupported ones.</summary>
public sealed class ProtocolVersionTests
{
    [Theory]
    [InlineData("0.11.0")]
    [InlineData("0.12.0")]
    [InlineData("0.12.1")]
    [InlineData("0.12.2")]
    public async Task Messages_offsets_and_names_go_through_every_version(string version)
    {
        await using var kit = await ServerKit.StartAsync();
        var client = kit.Connect(IggyDialect.Auto, options => options with { VsrProtocolVersion = PackedVersion.Of(version), DetectionPatience = Expect.WaitTimeout });
        await client.CreateStreamAsync("s");
        await client.CreateTopicAsync("s", "old", 2);
        await client.UpdateTopicAsync("s", "old", "t", new() { ExpiryMicroseconds = 3_600_000_000 });

        await client.SendAsync("s", "t", Partitioning.To(1), ServerKit.Message(7));
        await client.StoreOffsetAsync(IggyConsumer.Of("reader"), "s", "t", 1, 0);

        Assert.Equal([7], await ServerKit.PollAsync(client, PollingStrategy.First, partition: 1));
        Assert.Empty(await ServerKit.PollAsync(client, PollingStrategy.Next, partition: 1));
        Assert.Equal(0ul, (await client.GetOffsetAsync(IggyConsumer.Of("reader"), "s", "t", 1))!.Value.StoredOffset);
        Assert.Equal(3_600_000_000ul, (await client.GetTopicAsync("s", "t"))!.Topic.Settings.ExpiryMicroseconds);
        Assert.Equal(version == "0.11.0" ? "0.9.0" : "0.10.0", (await client.GetStatsAsync()).ServerVersion);
    }

    [Fact]
    public async Task A_waiting_poll_delays_no_other_request_and_ends_with_the_first_message()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync(IggyDialect.Vsr);
        await ServerKit.PollAsync(client, PollingStrategy.First);
        var waiting = client.PollAndWaitAsync(IggyConsumer.Of("reader"), "s", "t", 0, from: 0, count: 1, TimeSpan.FromMinutes(5));

        await client.PingAsync();
        Assert.False(waiting.IsCompleted);
        await kit.Connect().SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));

        await waiting.WaitAsync(Expect.WaitTimeout);
    }

    [Fact]
    public async Task A_poll_that_waits_ends_when_its_partition_is_emptied()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync(IggyDialect.Vsr);
        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        await ServerKit.PollAsync(client, PollingStrategy.First);
        var waiting = client.PollAndWaitAsync(IggyConsumer.Of("reader"), "s", "t", 0, from: 1, count: 1, TimeSpan.FromMinutes(5));

        // The server may begin the wait after a purge, so one is not enough.
        await Expect.Eventually("the poll has ended", async () =>
        {
            await client.PurgeTopicAsync("s", "t");
            return waiting.IsCompleted;
        });
    }

    [Fact]
    public async Task Polls_that_wait_end_with_the_server_and_with_their_topic()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync(IggyDialect.Vsr, partitions: 2);
        await client.CreateTopicAsync("s", "other", 1);
        await ServerKit.PollAsync(client, PollingStrategy.First, partition: 1); // the client knows the route now, and sends the waiting poll at once
        var gone = client.PollAndWaitAsync(IggyConsumer.Of("reader"), "s", "other", 0, from: 0, count: 1, TimeSpan.FromMinutes(5));
        var cut = client.PollAndWaitAsync(IggyConsumer.Of("reader"), "s", "t", 1, from: 0, count: 1, TimeSpan.FromMinutes(5));

        await client.DeleteTopicAsync("s", "other");
        Assert.Equal(IggyStatus.TopicNotFound, (await Assert.ThrowsAsync<IggyException>(() => gone.WaitAsync(Expect.WaitTimeout))).Status);
        await kit.Server.DisposeAsync();

        await Assert.ThrowsAsync<IggyException>(() => cut.WaitAsync(Expect.WaitTimeout));
    }

    [Fact]
    public async Task A_recreated_topic_is_found_without_a_new_login()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync(IggyDialect.Vsr);
        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        var other = kit.Connect();
        await other.DeleteTopicAsync("s", "t");
        await other.CreateTopicAsync("s", "t", 1);

        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(2));

        Assert.Equal([2], await ServerKit.PollAsync(client, PollingStrategy.First));
    }

    [Theory]
    [InlineData("colour", "red", IggyStatus.UnknownOption)]
    [InlineData("durability", "perhaps", IggyStatus.InvalidOptionValue)]
    [InlineData("segment_size", "3 GiB", IggyStatus.InvalidOptionValue)]
    public async Task Unsupported_options_are_rejected(string key, string value, IggyStatus expected)
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync(IggyDialect.Vsr);
        var options = new UserHeadersBuilder().Add(key, value).ToArray();

        var refusal = await Assert.ThrowsAsync<IggyException>(() => client.CreateTopicAsync("s", "u", 1, new() { Options = options }).AsTask());

        Assert.Equal(expected, refusal.Status);
        Assert.Null(await client.GetTopicAsync("s", "u"));
    }

    [Fact]
    public async Task A_fixed_number_of_partitions_cannot_be_changed()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync(IggyDialect.Vsr);
        await client.CreateTopicAsync("s", "u", 2, new() { Options = new UserHeadersBuilder().Add("partition_resize_policy", "fixed").ToArray() });

        Assert.Equal(IggyStatus.PartitionsFixed, (await Assert.ThrowsAsync<IggyException>(() => client.CreatePartitionsAsync("s", "u", 1).AsTask())).Status);
        Assert.Equal(IggyStatus.PartitionsFixed, (await Assert.ThrowsAsync<IggyException>(() => client.DeletePartitionsAsync("s", "u", 1).AsTask())).Status);
    }

    [Fact]
    [Expects(LogEvent.ClientVersionRejected)]
    public async Task A_client_with_an_unsupported_version_receives_the_supported_ones()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = kit.Connect(IggyDialect.Vsr, options => options with { VsrProtocolVersion = PackedVersion.Of("0.13.0") });

        var refusal = await Assert.ThrowsAsync<IggyException>(() => client.ConnectAsync().AsTask());

        Assert.Equal(IggyStatus.IncompatibleProtocol, refusal.Status);
        Assert.Contains("offered protocol 0.13.0. It accepts 0.11.0 to 0.12.2", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_that_is_newer_than_the_client_is_named_with_both_versions_and_the_remedy()
    {
        await using var server = new ScriptedServer(VsrDialect.Latest);
        await using var client = new IggyClient(server.Options);
        var connecting = client.ConnectAsync().AsTask();

        await (await server.AcceptAsync()).RefuseVersionAsync("0.12.3", "0.12.3");

        Assert.EndsWith(
            "It accepts 0.12.3; this client supports 0.11.0 to 0.12.2. The server is newer than this client: upgrade Chirps, or use Iggy 0.9.0 to 0.10.0.",
            (await Assert.ThrowsAsync<IggyException>(() => connecting)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_offset_in_a_recreated_topic_is_found_with_the_route_of_the_former_one()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync(IggyDialect.Vsr);
        await ServerKit.PollAsync(client, PollingStrategy.First);
        var other = kit.Connect();
        await other.DeleteTopicAsync("s", "t");
        await other.CreateTopicAsync("s", "t", 1);
        await other.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        await other.StoreOffsetAsync(IggyConsumer.Of("reader"), "s", "t", 0, 0);

        Assert.NotNull(await client.GetOffsetAsync(IggyConsumer.Of("reader"), "s", "t", 0));
    }

    [Fact]
    public async Task A_server_that_rejects_a_version_is_offered_the_newest_it_accepts()
    {
        await using var server = new ScriptedServer(VsrDialect.Latest);
        await using var client = new IggyClient(server.Options);
        var connecting = client.ConnectAsync().AsTask();
        await (await server.AcceptAsync()).RefuseVersionAsync("0.12.0", "0.12.1");

        var login = await (await server.AcceptAsync()).LogInAsync();
        await connecting;

        Assert.Equal(PackedVersion.Of("0.12.1"), login.ProtocolVersion);
    }

    [Fact]
    public async Task A_server_that_does_not_understand_the_login_is_offered_the_previous_version()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        await using var client = new IggyClient(server.Options with { VsrProtocolVersion = VsrDialect.Newest });
        var connecting = client.ConnectAsync().AsTask();
        var peer = await server.AcceptAsync();
        await peer.AnswerAsync(await peer.ReceiveAsync(), IggyStatus.InvalidFormat);

        var login = await (await server.AcceptAsync()).LogInAsync();
        await connecting;

        Assert.Equal(PackedVersion.Of("0.11.0"), login.ProtocolVersion);
    }
}
