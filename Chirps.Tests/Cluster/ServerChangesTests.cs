using Chirps.Grains.DurableStream;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Cluster;

public sealed class ServerChangesTests : IAsyncLifetime
{
    private readonly ServerChanges _changes = new();
    private ServerKit _kit = null!;
    private IggyClient _other = null!;
    private IggyClient _client = null!;

    public async Task InitializeAsync()
    {
        _kit = await ServerKit.StartAsync();
        _other = await _kit.ConnectWithTopicAsync();
        _client = _kit.ConnectEmbedded();
        await _client.ConnectAsync();

        // The first result reports the initial state.
        await _changes.Next(new IggyStore(_client, "s"))!;
    }

    public Task DisposeAsync() => _kit.DisposeAsync().AsTask();

    [Fact]
    public async Task The_embedded_server_reports_new_messages_and_changes()
    {
        var message = _changes.Next(new IggyStore(_client, "s"))!;
        await _client.PingAsync();
        Assert.False(message.IsCompleted);
        await SendAsync(1);
        await message;

        var topic = _changes.Next(new IggyStore(_client, "s"))!;
        await _client.PingAsync();
        Assert.False(topic.IsCompleted);
        await _other.CreateTopicAsync("s", "new", 1);
        await topic;
    }

    [Fact]
    public async Task A_change_between_two_waits_is_reported_at_once()
    {
        var first = _changes.Next(new IggyStore(_client, "s"))!;
        await SendAsync(1);
        await first;

        await SendAsync(2);

        await _changes.Next(new IggyStore(_client, "s"))!;
    }

    [Fact]
    public async Task Other_servers_are_not_asked()
    {
        var client = _kit.Connect(IggyDialect.Vsr);
        await client.ConnectAsync();

        Assert.Null(_changes.Next(new IggyStore(client, "s")));
    }

    private async Task SendAsync(int number) => await _other.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(number));
}
