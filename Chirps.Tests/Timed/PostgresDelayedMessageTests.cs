using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Channels.Timed;
using Chirps.Postgres;
using Chirps.Testing;
using Chirps.Tests.Node;
using Chirps.Tests.Postgres;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Timed;

[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PostgresDelayedMessageTests(SharedServer shared) : DelayedMessageTests
{
    private PostgresServer _server = null!;

    public override async Task InitializeAsync()
    {
        _server = await shared.GetAsync();
        Hosts.Postgres = await shared.NewStoreAsync();
        await base.InitializeAsync();
    }

    [Fact]
    public async Task A_transaction_delays_and_cancels_only_if_it_commits()
    {
        var dueAt = DateTimeOffset.UtcNow.AddDays(3);
        var kept = await Mesh.PublishAtAsync(Channel, "kept", dueAt, Key);
        var canceled = await Mesh.PublishAtAsync(Channel, "canceled", dueAt, Key);
        await using var connection = await _server.OpenAsync();
        await using (var undone = await connection.BeginTransactionAsync())
        {
            await Mesh.PublishAtAsync(undone, Channel, "rolled back", dueAt, Key);
            await Mesh.CancelDelayedAsync(undone, kept);
        }

        await using var transaction = await connection.BeginTransactionAsync();
        await Mesh.PublishAtAsync(connection, Channel, "committed", dueAt.AddDays(1), Key);
        await Mesh.CancelDelayedAsync(connection, canceled);
        await transaction.CommitAsync();

        Assert.Equal(2, (await WaitingAsync()).Count());
        Assert.Empty(await StoredAsync());
        await Mesh.MakeDelayedDueAsync();
        Assert.Equal(["kept", "committed"], await StoredAsync());
    }

    [Fact]
    public async Task A_transaction_that_is_repeated_after_its_commit_delays_one_message()
    {
        var (dueAt, options) = (DateTimeOffset.UtcNow.AddDays(3), Key with { MessageId = Guid.NewGuid() });
        await using var connection = await _server.OpenAsync();
        for (var attempt = 0; attempt < 2; attempt++)
        {
            await using var transaction = await connection.BeginTransactionAsync();
            await Mesh.PublishAtAsync(transaction, Channel, "once", dueAt, options);
            await transaction.CommitAsync();
        }

        Assert.Single(await WaitingAsync());
    }

    [Fact]
    public async Task A_channel_that_refuses_its_message_delays_no_other_and_shows_as_overdue_until_it_accepts_it()
    {
        await Backend.Delayed.DisposeAsync();
        var channels = $"{((PostgresLink)Backend.Link).Schema.Name}.channels";
        await _server.ExecuteAsync($"alter table {channels} add constraint refusal check (name <> 'blocked')");
        await StoreAsync("refused", DateTimeOffset.UtcNow.AddMinutes(-3), "blocked");
        await StoreAsync("other", DateTimeOffset.UtcNow.AddMinutes(-2));
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var health = new DurableHealth(NullLogger.Instance, time);
        var owner = new DelayedOwner(new ReadServices(Backend.Link, health, time, NullLogger.Instance), Backend.Link, new StoreClock(Backend.Link, time));
        await using var running = new GuardedLoop("The owner", owner.RunAsync, NullLogger.Instance, TimeProvider.System);

        await Mesh.FirstStoredAsync<string>(Channel, 1);
        Assert.Null(health.Text);
        time.Advance(DelayedOwner.OverdueMax);

        await MeshFixture.Eventually("it is reported", () => health.Text is not null && owner.Overdue > TimeSpan.FromMinutes(2.5));
        Assert.StartsWith("delayed messages are overdue", health.Text, StringComparison.Ordinal);
        await _server.ExecuteAsync($"alter table {channels} drop constraint refusal");
        await MeshFixture.Eventually("it has ended", async () => health.Text is null && !(await WaitingAsync()).Any());
        Assert.Equal("refused", Assert.Single(await Mesh.FirstStoredAsync<string>("blocked", 1)).Value);
    }

    [Fact]
    public async Task A_cancellation_wins_although_its_record_reaches_the_channel_before_that_of_the_message()
    {
        await using var connection = await _server.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        var dueAt = DateTimeOffset.UtcNow;
        var canceled = await Mesh.PublishAtAsync(transaction, Channel, "canceled", dueAt, Key);
        await Mesh.PublishAtAsync(transaction, Channel, "kept", dueAt, Key);

        await Mesh.CancelDelayedAsync(canceled);
        await transaction.CommitAsync();

        await MeshFixture.Eventually("nothing waits", async () => !(await WaitingAsync()).Any());
        Assert.Equal(["kept"], await StoredAsync());
    }
}
