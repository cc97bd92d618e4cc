using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Stores;

public sealed class IggyWaitTests : IAsyncLifetime
{
    private ServerKit _kit = null!;
    private IggyClient _other = null!;
    private IggyClient _client = null!;
    private IggyStore _store = null!;

    public async Task InitializeAsync()
    {
        _kit = await ServerKit.StartAsync();
        _other = await _kit.ConnectWithTopicAsync();
        _client = _kit.ConnectEmbedded();
        await _client.ConnectAsync();
        _store = new IggyStore(_client, "s");

        // The first result reports the initial state.
        await _store.TryWait(StoreWait.AnyChange)!;
    }

    public Task DisposeAsync() => _kit.DisposeAsync().AsTask();

    [Fact]
    public async Task The_embedded_server_reports_new_messages_and_changes()
    {
        var message = _store.TryWait(StoreWait.AnyChange)!;
        await _client.PingAsync();
        Assert.False(message.IsCompleted);
        await SendAsync(1);
        await message;

        var topic = _store.TryWait(StoreWait.AnyChange)!;
        await _client.PingAsync();
        Assert.False(topic.IsCompleted);
        await _other.CreateTopicAsync("s", "new", 1);
        await topic;
    }

    [Fact]
    public async Task A_change_between_two_waits_is_reported_at_once()
    {
        var first = _store.TryWait(StoreWait.AnyChange)!;
        await SendAsync(1);
        await first;

        await SendAsync(2);

        await _store.TryWait(StoreWait.AnyChange)!;
    }

    [Fact]
    public async Task All_who_wait_learn_of_a_change()
    {
        var first = _store.TryWait(StoreWait.AnyChange)!;
        var second = _store.WithTimeout(TimeSpan.FromSeconds(1)).TryWait(StoreWait.AnyChange)!;
        await _client.PingAsync();
        Assert.False(first.IsCompleted || second.IsCompleted);

        await SendAsync(1);

        await Task.WhenAll(first, second).WaitAsync(HeldPolls.HoldTime / 2);
    }

    [Fact]
    public async Task Readers_leave_room_in_the_server_for_the_wait_of_the_group_log()
    {
        Task? Wait(Urgency urgency) => _store.TryWait(new StoreWait(new ReadHistory("t", 0), 0, urgency));
        Assert.Null(Wait(Urgency.Idle));
        var waits = Enumerable.Range(0, 100).Select(_ => Wait(Urgency.Normal)).OfType<Task>().ToList();
        waits.Add(Wait(Urgency.High)!);
        await _client.PingAsync();
        Assert.Equal(57, waits.Count(static wait => !wait.IsCompleted));

        await SendAsync(1);
        await Task.WhenAll(waits);

        await Wait(Urgency.Normal)!;
    }

    [Fact]
    public async Task Other_servers_are_not_asked()
    {
        var client = _kit.Connect(IggyDialect.Vsr);
        await client.ConnectAsync();

        Assert.Null(new IggyStore(client, "s").TryWait(StoreWait.AnyChange));
    }

    private async Task SendAsync(int number) => await _other.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(number));
}
