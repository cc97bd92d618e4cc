using System.Net;
using Chirps.Iggy.Client;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Durable;

/// <summary>Replays of channels on a configured server after messages were removed or damaged.</summary>
public sealed class ReplayGapTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();
    private ServerKit _server = null!;
    private IggyClient _client = null!;
    private IDurableChannels _channels = null!;

    public async Task InitializeAsync()
    {
        // One test stops the server, and no server of another test may get its port.
        _server = await ServerKit.StartAsync(options => options with { SegmentBytes = 1024, Endpoint = IPEndPoint.Parse(MeshFixture.ReservedAddress()) });
        _client = _server.Connect();
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = $"iggy://iggy:{ServerKit.Password}@127.0.0.1:{_server.Server.LocalEndPoint.Port}?dialect=classic";
        options.Backends.Iggy.Partitions = 1;
        options.Backends.Iggy.SendTimeout = TimeSpan.FromSeconds(10); // one test waits for this timeout
        var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);
        _channels = _mesh.Channels(node);
    }

    public async Task DisposeAsync()
    {
        await _mesh.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_removed_offset_is_reported_as_a_gap_and_the_replay_continues_at_the_oldest_message()
    {
        await Publish(30);
        await _client.DeleteSegmentsAsync("chirps", "orders", 0, 2);
        var report = (await _channels.FindAsync("orders"))!.Partitions[0];
        Assert.InRange(report.FirstOffset, 1ul, 29ul);

        var items = await Items(new ReplaySettings { From = ReplayStart.Offset(0) });

        Assert.Equal(new ReplayGap(0, report.FirstOffset, 30), items[0].Gap);
        Assert.Equal(Enumerable.Range((int)report.FirstOffset, 30 - (int)report.FirstOffset).Select(offset => (ulong)offset), items.Skip(1).Select(item => item.Offset));
        Assert.Equal(items.Skip(1).Select(item => item.Offset), (await Items(new ReplaySettings())).Select(item => item.Offset));
    }

    [Fact]
    [Expects(LogEvent.StoredMessagesDamaged)]
    public async Task A_damaged_message_is_reported_as_a_gap_and_the_replay_continues_after_it()
    {
        foreach (var text in new[] { "first", "second", "third" })
        {
            await _channels.PublishAsync("orders", System.Text.Encoding.UTF8.GetBytes(text));
        }

        StoredFiles.Damage(_server.Options.DataDirectory, "second");
        var items = await Items(new ReplaySettings());

        Assert.Equal([0ul, 2ul, 2ul], items.Select(item => item.Offset));
        Assert.Equal(new ReplayGap(1, 2, 3), items[1].Gap);

        StoredFiles.Damage(_server.Options.DataDirectory, "first");
        Assert.Equal("third"u8.ToArray(), (await Items(new ReplaySettings()))[^1].Payload);
        Assert.Equal(0ul, (await _channels.FindAsync("orders"))!.Partitions[0].FirstOffset);
    }

    [Fact]
    public async Task A_follower_of_an_emptied_channel_continues_at_its_new_start()
    {
        await Publish(3);
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        await using var reader = (await _channels.ReplayAsync("orders", new ReplaySettings { Follow = true })).GetAsyncEnumerator(timeout.Token);
        for (var count = 0; count < 3; count++)
        {
            await reader.MoveNextAsync();
        }

        await _client.PurgeTopicAsync("chirps", "orders");
        Assert.True(await reader.MoveNextAsync());
        Assert.Equal(new ReplayGap(3, 0, 0), reader.Current.Gap);
        await Publish(1);

        Assert.True(await reader.MoveNextAsync());
        Assert.Equal((0ul, null), (reader.Current.Offset, reader.Current.Gap));
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    [Trait("Group", "waits")]
    public async Task A_configured_server_that_does_not_return_is_reported_as_unavailable()
    {
        await Publish(1);
        await _server.Server.DisposeAsync();

        var failed = await Assert.ThrowsAsync<ChannelException>(() => _channels.ListAsync());

        Assert.Equal(ChannelFault.Unavailable, failed.Fault);
        Assert.Null(_channels.Status.Host.IsDefault ? null : "a host");
    }

    [Fact]
    public async Task Messages_of_other_programs_are_replayed_with_their_own_headers()
    {
        await Publish(1);
        var headers = new UserHeadersBuilder().Add("kind", HeaderKind.Text, "order"u8).Add("code", HeaderKind.Raw, [0xff]).ToArray();
        await _client.SendAsync("chirps", "orders", Partitioning.To(0), new IggyMessage("7"u8.ToArray()) { UserHeaders = headers });

        var items = await Items(new ReplaySettings());

        Assert.NotNull(items[0].Header);
        Assert.Null(items[1].Header);
        Assert.Equal("7"u8.ToArray(), items[1].Payload);
        Assert.Equal([new("kind", "order"), new("code", "ff")], items[1].ForeignHeaders);
    }

    private async Task Publish(int count)
    {
        for (var number = 0; number < count; number++)
        {
            Assert.Equal(Outcome.Persisted, (await _channels.PublishAsync("orders", "x"u8.ToArray())).Outcome);
        }
    }

    private async Task<List<ReplayItem>> Items(ReplaySettings settings)
    {
        var items = new List<ReplayItem>();
        await foreach (var item in await _channels.ReplayAsync("orders", settings))
        {
            items.Add(item);
        }

        return items;
    }
}
