using Chirps.Channels.Stores;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Postgres;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Stores;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Chirps.Tests.Postgres;

/// <summary>The store's contract on a real server.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public class PostgresContractTests(SharedServer shared) : StoreContractTests
{
    private StoreKit? _kit;

    private protected override IChannelStore Store => _kit!.Store;

    public override async Task InitializeAsync()
    {
        _kit = new StoreKit(await PrepareAsync(await shared.GetAsync()));
        await base.InitializeAsync();
    }

    public override Task DisposeAsync() => _kit?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    [Fact]
    public async Task Checks_of_marks_work_on_any_connection()
    {
        var (store, marked) = (_kit!.Store, Guid.NewGuid());
        await store.AddHandledAsync([new HandledMark(marked, "jobs", "billing", DateTime.UtcNow.AddDays(1))], CancellationToken.None);
        Guid[] ids = [.. Enumerable.Range(0, 200).Select(index => index % 2 == 0 ? marked : Guid.NewGuid())];

        var found = await Task.WhenAll(ids.Select(id => store.IsMarkedAsync("jobs", "billing", id, CancellationToken.None)));

        Assert.Equal(ids.Select(id => id == marked), found);
    }

    private protected virtual Task<DatabaseSettings> PrepareAsync(PostgresServer server) => Task.FromResult(StoreKit.SettingsOf(server.ConnectionString));
}

/// <summary>The same through an application's data source, for a role that may only read and write rows, and whose defaults are all different.</summary>
[Trait("Group", "postgres")]
public sealed class RestrictedContractTests(SharedServer shared) : PostgresContractTests(shared)
{
    private NpgsqlDataSource? _source;

    public override async Task DisposeAsync()
    {
        await base.DisposeAsync();
        await (_source?.DisposeAsync() ?? default);
    }

    private protected override async Task<DatabaseSettings> PrepareAsync(PostgresServer server)
    {
        var (role, schema) = (SharedServer.NewName(), new PostgresSchema($"Odd-{SharedServer.NewName()}"));
        await server.ExecuteAsync(
            $"""
            create role {role} login password 'secret';
            alter role {role} set default_transaction_isolation = serializable;
            alter role {role} set synchronous_commit = off;
            alter role {role} set search_path = '';
            {schema.Script}
            revoke all on all functions in schema "{schema.Name}" from public;
            {schema.GrantsTo(role)}
            """);
        _source = NpgsqlDataSource.Create($"{server.ConnectionString};Username={role};Password=secret;Maximum Pool Size=3");
        return new DatabaseSettings([PostgresHost.Of(_source)], schema, "shop");
    }
}

/// <summary>The same with TLS behind PgBouncer.</summary>
[Trait("Group", "postgres")]
[NeedsPgBouncer]
public sealed class PgBouncerContractTests(SharedServer shared) : PostgresContractTests(shared)
{
    private readonly PgBouncer _bouncer = new(ServerPlace.OnLoopback());

    public override async Task DisposeAsync()
    {
        await base.DisposeAsync();
        await _bouncer.DisposeAsync();
    }

    private protected override async Task<DatabaseSettings> PrepareAsync(PostgresServer server)
    {
        await server.ExecuteAsync($"do $$ begin create role {PgBouncer.Role} superuser login password '{PgBouncer.Password}'; exception when duplicate_object then end $$");
        await _bouncer.LeadToAsync(server);
        return StoreKit.SettingsOf(_bouncer.ConnectionString, "bounced");
    }

    private sealed class NeedsPgBouncerAttribute : RequirementAttribute
    {
        public override string? Missing => PgBouncer.Missing;
    }
}

/// <summary>Groups, retries, dead letters and replays on nodes that use PostgreSQL.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PostgresConsumerTests(SharedServer shared) : ChannelConsumerTests
{
    public override async Task InitializeAsync() => Hosts.Postgres = await shared.NewStoreAsync();
}

[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PostgresDeadLetterTests(SharedServer shared) : DeadLetterTests
{
    public override async Task InitializeAsync()
    {
        Hosts.Postgres = await shared.NewStoreAsync();
        await base.InitializeAsync();
    }

    [Fact]
    [Expects(LogEvent.SettingsDiffer)]
    public async Task A_member_with_a_lower_name_and_without_the_database_does_not_stop_the_measurement()
    {
        Hosts.Postgres = null;
        var other = NodeOf(await Hosts.StartHostAsync("a"));
        await MeshFixture.Eventually("they know each other's settings", () => other.Health().Checks.Any(static check => check.Name == "settings"));
        await MeshFixture.Eventually("b knows a", async () => (await MeasureAsync()).Contains("chirps_membership_alive 2\n", StringComparison.Ordinal));

        await MeshFixture.Eventually("b measures", async () => (await MeasureAsync()).Contains("chirps_durable_measuring 1\n", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.PostgresUnavailable, LogEvent.PartitionUnreadable, LogEvent.DurableHeldUp)]
    public async Task A_member_with_a_lower_name_that_cannot_reach_the_database_leaves_the_measurement_to_the_next_one()
    {
        Hosts.Postgres += static options => options.ConnectionString += ";Database=missing";
        var cutOff = await Hosts.StartHostAsync("a");
        await MeshFixture.Eventually("b knows a", async () => (await MeasureAsync()).Contains("chirps_membership_alive 2\n", StringComparison.Ordinal));

        await MeasureAsync(cutOff);

        await MeshFixture.Eventually("b measures", async () => (await MeasureAsync()).Contains("chirps_durable_measuring 1\n", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp, LogEvent.DurableHeldUp)]
    public async Task A_letter_whose_copy_has_only_reached_the_outbox_still_waits()
    {
        var (server, options) = (await shared.GetAsync(), new PostgresOptions());
        Hosts.Postgres!(options);
        await using var billing = Consume("billing");
        await FailAsync(1);
        await server.ExecuteAsync($"alter table {options.Schema}.messages add constraint refuses check (payload <> '0') not valid");
        var channels = Host.Services.GetRequiredService<IDurableChannels>();

        var failure = await Assert.ThrowsAsync<ChannelException>(() => channels.ResendDeadLettersAsync("jobs.dead", new DeadLetterFilter()));

        await server.ExecuteAsync($"alter table {options.Schema}.messages drop constraint refuses");
        Assert.Contains("still waits", failure.Message, StringComparison.Ordinal);
        Assert.Equal(1, Assert.Single(await channels.CountDeadLettersAsync()).Waiting);
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp)]
    public async Task A_measurement_that_fails_does_not_end_a_problem()
    {
        var (server, options) = (await shared.GetAsync(), new PostgresOptions());
        Hosts.Postgres!(options);
        await using var billing = Consume("billing");
        await FailAsync(1);
        await MeasureUntilAsync(Host, "dead letters", "1 waits in jobs.dead");
        await server.ExecuteAsync($"alter table {options.Schema}.channels rename retention to hidden");

        var metrics = await MeasureAsync();

        await server.ExecuteAsync($"alter table {options.Schema}.channels rename hidden to retention");
        Assert.Contains("chirps_durable_measuring 0\n", metrics, StringComparison.Ordinal);
        Assert.Contains(NodeOf(Host).Health().Checks, static check => check.Name == "dead letters");
    }
}

[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PostgresSteeringTests(SharedServer shared) : SteeringTests
{
    public override async Task InitializeAsync()
    {
        Hosts.Postgres = await shared.NewStoreAsync();
        await base.InitializeAsync();
    }
}

[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PostgresSubscriptionLogTests(SharedServer shared) : SubscriptionLogTests
{
    public override async Task InitializeAsync()
    {
        Hosts.Postgres = await shared.NewStoreAsync();
        await base.InitializeAsync();
    }
}
