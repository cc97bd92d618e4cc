using Chirps.Iggy.Adapter;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Iggy.Durable;

/// <summary>How a feed learns of the next message. It would poll only once in an hour.</summary>
public sealed class FeedWaitTests : IAsyncLifetime
{
    private static readonly ChannelFeedOptions _hourly = new() { PollInterval = TimeSpan.FromHours(1) };

    private ServerKit _server = null!;
    private IggyClient _sender = null!;

    public async Task InitializeAsync()
    {
        _server = await ServerKit.StartAsync(static options => options with { RenewalTopic = "t" });
        _sender = await _server.ConnectWithTopicAsync();
        await SendAsync(0);
    }

    public Task DisposeAsync() => _server.DisposeAsync().AsTask();

    [Fact]
    public async Task The_embedded_server_sends_it_without_a_notice()
    {
        await using var feed = new ChannelFeed(new ChannelServer(_server.ConnectEmbedded(), "s"), "t", new ChannelStart(), _hourly);
        var changes = _server.Server.Storage.Changes.Value;

        for (var number = 0; number < 20; number++)
        {
            Assert.Equal((ulong)number, (await feed.TakeAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout)).Offset);
            await SendAsync(number + 1);
        }

        Assert.Equal(changes, _server.Server.Storage.Changes.Value);
    }

    [Fact]
    public async Task A_test_can_skip_the_pause_between_polls()
    {
        var (server, time) = (new ChannelServer(_server.Connect(), "s"), new FakeTimeProvider());
        _ = ServerSource.ServicesOf(server, time);
        await using var feed = new ChannelFeed(server, "t", new ChannelStart(), _hourly);

        for (var number = 1; number <= 5; number++)
        {
            await SendAsync(number);
            await MeshFixture.Eventually("it is read", () =>
            {
                time.Advance(_hourly.PollInterval);
                return feed.Waiting > number;
            });
        }
    }

    private async Task SendAsync(int number) => await _sender.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(number));
}
