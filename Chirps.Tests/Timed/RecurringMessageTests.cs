using Chirps.Channels.Stores;
using Chirps.Channels.Timed;
using Chirps.Hosting;
using Chirps.Hosting.Schedules;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy;
using Chirps.Tests.Node;
using Chirps.Tests.Postgres;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Timed;

[Trait(TestServer.Trait, "Iggy")]
[Trait("Group", "waits")]
public sealed class IggyRecurringMessageTests : RecurringMessageTests;

[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PostgresRecurringMessageTests(SharedServer shared) : RecurringMessageTests
{
    public override async Task InitializeAsync()
    {
        Hosts.Postgres = await shared.NewStoreAsync();
        await base.InitializeAsync();
    }
}

/// <summary>What recurring messages promise on every store.</summary>
public abstract class RecurringMessageTests : IAsyncLifetime
{
    private const string Name = "reports";
    private const string EverySecond = "* * * * * *";

    private IHost _host = null!;

    protected MeshHosts Hosts { get; } = new() { Server = TestServer.Configured() };

    private IMesh Mesh => _host.Services.GetRequiredService<IMesh>();

    private RecurringLog Records => new(DelayedMessageTests.BackendOf(_host).Link.Store!, TimedChannels.RecurringPrefix + Name);

    public virtual async Task InitializeAsync()
    {
        _host = await Hosts.StartHostAsync("a");
        await MeshFixture.Eventually("the store is reached", async () => (await Mesh.PublishAsync("others", 0)).Outcome == SendOutcome.Persisted);
        await DelayedMessageTests.BackendOf(_host).Link.PartitionsAsync(Name);
    }

    public Task DisposeAsync() => Hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Each_occurrence_is_published_after_its_time_also_when_the_publishing_node_stops()
    {
        var first = await Hosts.StartHostAsync("b", static services => services.AddRecurringMessage(Name, EverySecond));
        await Mesh.FirstStoredAsync<RecurringMessage>(Name, 1);
        await Hosts.StartHostAsync("c", static services => services.AddRecurringMessage(Name, EverySecond));
        var bothRunSince = DateTimeOffset.UtcNow;

        await first.StopAsync();

        var stoppedAt = DateTimeOffset.UtcNow;
        await MeshFixture.Eventually("the other node continues", async () => (await Records.ReadAsync(default))?.LastDueAt > stoppedAt.AddSeconds(1));
        var messages = await Mesh.ReplayAsync<RecurringMessage>(Name).Where(message => message.Value.DueAt > bothRunSince).ToListAsync();
        var seconds = messages.Select(static message => message.Value.DueAt.ToUnixTimeSeconds()).Distinct().ToArray();
        var rule = new RecurringRule(Name, EverySecond, TimeZoneInfo.Utc);
        Assert.Equal(seconds.Select((_, index) => bothRunSince.ToUnixTimeSeconds() + 1 + index), seconds);
        Assert.All(messages, message => Assert.Equal((Name, Name, rule.IdOf(message.Value.DueAt)), (message.Value.Name, message.Key, message.MessageId)));
        Assert.All(messages, static message => Assert.True(message.StoredAt >= message.Value.DueAt));
    }

    [Fact]
    public async Task One_message_makes_up_for_the_occurrences_that_no_node_has_published()
    {
        // Half a year from now, so that no occurrence falls into the test.
        var latest = new DateTimeOffset(DateTimeOffset.UtcNow.Year, DateTimeOffset.UtcNow.Month, 1, 0, 0, 0, TimeSpan.Zero).AddMonths(-6);
        var rule = new RecurringRule(Name, $"0 0 1 {latest.Month} *", TimeZoneInfo.Utc);
        await Records.WriteAsync(rule.ProgressSince(latest.AddYears(-3)), default);

        await Hosts.StartHostAsync("b", services => services.AddRecurringMessage(Name, rule.Schedule));

        var channels = _host.Services.GetRequiredService<IggyBackendFactory>().OwnChannels;
        await MeshFixture.Eventually("it has caught up", async () => (await channels.ListRecurringAsync(default))[Name].Next == latest.AddYears(1));
        Assert.Equal([new RecurringMessage(Name, latest)], await Mesh.ReplayAsync<RecurringMessage>(Name).Select(static message => message.Value).ToListAsync());
    }

    [Fact]
    public async Task The_channel_of_the_progress_stays_short_and_an_operator_can_delete_it()
    {
        var (store, channel) = (DelayedMessageTests.BackendOf(_host).Link.Store!, TimedChannels.RecurringPrefix + Name);
        var progress = new RecurringRule(Name, EverySecond, TimeZoneInfo.Utc).ProgressSince(DateTimeOffset.UtcNow);
        await Records.WriteAsync(progress, default);
        var filling = Enumerable.Range(0, RecurringLog.RecordsMax).Select(static number => Iggy.Embedded.ServerKit.Message(number)).ToArray();
        (await new Chirps.Channels.Publishing.ChannelWriter(new FixedSource(store, 1)).WriteAsync(channel, 0, filling)).EnsureStored();

        await Records.WriteAsync(progress, default);

        Assert.Equal((progress, 1ul), (await Records.ReadAsync(default), (await store.DescribeAsync(channel, 0, default))!.Messages));
        await _host.Services.GetRequiredService<IDurableChannels>().DeleteAsync(channel);
        Assert.Null(await Records.ReadAsync(default));
    }
}
