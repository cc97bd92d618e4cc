using System.Text.Json;
using Chirps.Channels.Backend;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node.Tracing;
using Chirps.Testing;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy;
using Chirps.Tests.Node;
using Chirps.Tests.Postgres;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Timed;

[Trait(TestServer.Trait, "Iggy")]
[Trait("Group", "waits")]
public sealed class IggyDelayedMessageTests : DelayedMessageTests;

/// <summary>What delayed messages promise on every store.</summary>
public abstract class DelayedMessageTests : IAsyncLifetime
{
    protected const string Channel = "reminders";

    protected static SendOptions Key { get; } = new(OrderingKey: "k");

    protected MeshHosts Hosts { get; } = new() { Server = TestServer.Configured() };

    protected IHost Host { get; private set; } = null!;

    protected IMesh Mesh => Host.Services.GetRequiredService<IMesh>();

    private protected ChannelBackend Backend => BackendOf(Host);

    public virtual async Task InitializeAsync()
    {
        Host = await Hosts.StartHostAsync("a");
        await MeshFixture.Eventually("the store is reached", async () => (await Mesh.PublishAsync("others", 0)).Outcome == SendOutcome.Persisted);
        await Backend.Link.PartitionsAsync(Channel);
    }

    public Task DisposeAsync() => Hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task A_message_arrives_after_its_time_with_its_id_key_and_headers()
    {
        var (id, dueAt) = (Guid.NewGuid(), DateTimeOffset.UtcNow.AddMilliseconds(700));
        var options = new SendOptions(MessageId: id, OrderingKey: "alice") { Headers = new MessageHeaders([new("tenant", "42")]) };

        await Mesh.PublishAtAsync(Channel, 7, dueAt, options);

        var message = Assert.Single(await Mesh.FirstStoredAsync<int>(Channel, 1));
        Assert.Equal((7, id, "alice", "42", Channel), (message.Value, message.MessageId, message.Key, message.Headers["tenant"], message.Topic));
        Assert.True(message.StoredAt >= dueAt, $"It was stored at {message.StoredAt:O}, before {dueAt:O}.");
    }

    [Fact]
    public async Task A_message_keeps_its_trace()
    {
        var trace = MeshTracing.FromText("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");
        var id = Guid.CreateVersion7(DateTimeOffset.UtcNow.AddHours(1));
        var header = new DurableHeader(id, Backend.Self, Channel, default, Trace: trace);
        await AppendAsync(id, DelayedRecords.Message(id, Channel, DurableCodec.ToIggy(header, new byte[1])));

        await Mesh.MakeDelayedDueAsync();

        var replay = await Host.Services.GetRequiredService<IDurableChannels>().ReplayAsync(Channel, new ReplaySettings());
        Assert.Equal(header, Assert.Single(await replay.ToListAsync()).Header);
    }

    [Fact]
    public async Task A_time_in_the_past_means_now_and_the_handle_has_the_id_of_the_message()
    {
        var later = await Mesh.PublishAtAsync(Channel, "later", DateTimeOffset.UtcNow.AddHours(1));
        var past = await Mesh.PublishAtAsync(Channel, "past", DateTimeOffset.MinValue);

        var message = Assert.Single(await Mesh.FirstStoredAsync<string>(Channel, 1));

        Assert.Equal(("past", past.Id, null), (message.Value, message.MessageId, message.Key));
        await MeshFixture.Eventually("only the other one waits", async () => (await WaitingAsync()).SequenceEqual([later.Id]));
    }

    [Fact]
    public async Task A_test_makes_messages_due_in_the_order_of_their_times_except_canceled_ones()
    {
        var now = DateTimeOffset.UtcNow;
        await Mesh.PublishAtAsync(Channel, "two years", now.AddYears(2), Key);
        await Mesh.PublishAtAsync(Channel, "second", now.AddHours(2), Key);
        await Mesh.PublishAtAsync(Channel, "third", now.AddHours(2), Key);
        await Mesh.PublishAtAsync(Channel, "first", now.AddHours(1), Key);
        var stored = JsonSerializer.Serialize(await Mesh.PublishAtAsync(Channel, "canceled", now.AddHours(1), Key));

        await Mesh.CancelDelayedAsync(JsonSerializer.Deserialize<DelayedMessage>(stored)!);
        int[] counts = [await Mesh.MakeDelayedDueAsync(TimeSpan.FromHours(2)), await Mesh.MakeDelayedDueAsync(), await Mesh.MakeDelayedDueAsync()];

        Assert.Equal([3, 1, 0], counts);
        Assert.Equal(["first", "second", "third", "two years"], await StoredAsync());
    }

    [Fact]
    public async Task A_repeated_call_with_a_chosen_id_returns_the_same_handle_so_one_cancellation_is_enough()
    {
        var (dueAt, options) = (DateTimeOffset.UtcNow.AddHours(1), Key with { MessageId = Guid.NewGuid() });
        var first = await Mesh.PublishAtAsync(Channel, "canceled", dueAt, options);
        var repeated = await Mesh.PublishAtAsync(Channel, "canceled", dueAt, options);
        await Mesh.PublishAtAsync("others", "canceled", dueAt, options);

        await Mesh.CancelDelayedAsync(repeated);
        await Mesh.PublishAtAsync(Channel, "changed", dueAt, options);

        Assert.Equal(2, await Mesh.MakeDelayedDueAsync());
        Assert.Equal(["changed"], await StoredAsync());
        Assert.Equal(first, repeated);
    }

    [Fact]
    public async Task Empty_and_large_messages_and_more_than_one_batch_arrive()
    {
        var dueAt = DateTimeOffset.UtcNow.AddHours(1);
        int[] sizes = [0, Backend.PayloadBytesMax, .. Enumerable.Repeat(3, 5000)];

        await Task.WhenAll(sizes.Select(size => Mesh.PublishAtAsync(Channel, new byte[size], dueAt, new SendOptions(Deadline: MeshFixture.WaitTimeout))));
        await Mesh.MakeDelayedDueAsync();

        Assert.Equal(sizes.Order(), (await Mesh.ReplayAsync<byte[]>(Channel).ToListAsync()).Select(static message => message.Value.Length).Order());
    }

    [Fact]
    public async Task What_cannot_be_delayed_or_canceled_is_refused()
    {
        var now = DateTimeOffset.UtcNow;

        await Assert.ThrowsAsync<ArgumentException>(() => Mesh.PublishAtAsync(Channel, 1, now.AddDays(740)));
        await Assert.ThrowsAsync<ArgumentException>(() => Mesh.PublishAtAsync(Channel, 1, DateTimeOffset.MaxValue));
        await Assert.ThrowsAsync<ArgumentException>(() => Mesh.PublishAtAsync("chirps.broadcast", 1, now));
        await Assert.ThrowsAsync<ArgumentException>(() => Mesh.PublishAtAsync(Channel, new byte[Backend.PayloadBytesMax + 1], now));
        await Assert.ThrowsAsync<ArgumentException>(() => Mesh.CancelDelayedAsync(new DelayedMessage(Guid.NewGuid())));

        Assert.DoesNotContain(await ChannelsAsync(), static channel => TimedChannels.LayoutOf(channel.Name) is not null);
        Assert.False(Backend.Delayed.IsMember);
    }

    [Fact]
    [Expects(LogEvent.RetentionDiffers)]
    public async Task Waiting_messages_have_no_retention_and_another_node_forwards_them_when_their_sender_has_stopped()
    {
        var sender = await Hosts.StartHostAsync("b", configure: static options => options.Backends.Iggy.Retention = TimeSpan.FromHours(1));
        var mesh = sender.Services.GetRequiredService<IMesh>();
        await MeshFixture.Eventually("it knows the other node", () => mesh.Members.Count == 2 && BackendOf(sender).Link.IsConnected);
        var waiting = await mesh.PublishAtAsync(Channel, "next month", DateTimeOffset.UtcNow.AddDays(30));
        await mesh.PublishAtAsync(Channel, "soon", DateTimeOffset.UtcNow.AddSeconds(1));

        await sender.StopAsync();

        Assert.Equal("soon", Assert.Single(await Mesh.FirstStoredAsync<string>(Channel, 1)).Value);
        await MeshFixture.Eventually("it forwards now", () => Backend.Delayed.IsOwner);
        Assert.Equal(TimeSpan.MaxValue, Assert.Single(await ChannelsAsync(), channel => channel.Name == TimedChannels.Of(waiting.Id)).Retention);
    }

    [Fact]
    public async Task A_node_that_starts_forwards_overdue_days_in_order_without_canceled_messages_and_deletes_those_days()
    {
        await Backend.Delayed.DisposeAsync();
        var now = DateTimeOffset.UtcNow;
        await StoreAsync("third", now.AddDays(-2));
        await StoreAsync("first", now.AddDays(-9));
        var canceled = await StoreAsync("canceled", now.AddDays(-5));
        await StoreAsync("second", now.AddDays(-5));
        await AppendAsync(canceled, DelayedRecords.Canceled(Guid.NewGuid(), canceled));

        await Hosts.StartHostAsync("b");

        var yesterday = TimedChannels.DayOf(now.AddDays(-1));
        await MeshFixture.Eventually("the days are deleted", async () => TimedChannels.DaysAmong(await ChannelsAsync()).All(day => day >= yesterday));
        Assert.Equal(["first", "second", "third"], await StoredAsync());
    }

    [Fact]
    public async Task A_node_whose_clock_is_ahead_forwards_nothing_early()
    {
        var clock = new ShiftedClock();
        var ahead = await Hosts.StartHostAsync("b", services => services.AddSingleton<TimeProvider>(clock));
        await MeshFixture.Eventually("it has reached the store", () => BackendOf(ahead).Link.IsConnected);
        await Backend.Delayed.DisposeAsync();
        await StoreAsync("later", DateTimeOffset.UtcNow.AddMinutes(5));
        await StoreAsync("now", DateTimeOffset.UtcNow);

        clock.Shift = TimeSpan.FromHours(2);
        BackendOf(ahead).Delayed.Join();

        await MeshFixture.Eventually("a round has ended", async () => (await WaitingAsync()).Count() < 2);
        Assert.Equal(["now"], await StoredAsync());
    }

    internal static ChannelBackend BackendOf(IHost host) => host.Services.GetRequiredService<IggyBackendFactory>().Backend!;

    protected async Task<List<string>> StoredAsync() => await Mesh.ReplayAsync<string>(Channel).Select(static message => message.Value).ToListAsync();

    protected async Task<IEnumerable<Guid>> WaitingAsync()
        => (await Host.Services.GetRequiredService<IggyBackendFactory>().OwnChannels.ListDelayedAsync(null, 100, default)).Select(static one => one.Id);

    private Task<IReadOnlyList<ChannelSummary>> ChannelsAsync() => Backend.Link.Store!.ListAsync(default);

    /// <summary>Stores a message as a process has that no longer runs.</summary>
    protected async Task<Guid> StoreAsync(string text, DateTimeOffset dueAt, string channel = Channel)
    {
        var id = Guid.CreateVersion7(dueAt);
        var message = ((Chirps.Hosting.Mesh)Mesh).Prepare(channel, text, Key);
        await AppendAsync(id, DelayedRecords.Message(id, channel, message.Encoded));
        return id;
    }

    private async Task AppendAsync(Guid id, Chirps.Iggy.Protocol.Messages.IggyMessage record)
    {
        await Backend.Link.PartitionsAsync(TimedChannels.Of(id));
        await Backend.Link.Store!.AppendAsync(TimedChannels.Of(id), 0, new[] { record }, default, default);
    }
}
