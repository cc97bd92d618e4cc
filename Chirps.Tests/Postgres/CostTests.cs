using System.Diagnostics;
using Chirps.Channels.Stores;
using Chirps.Postgres;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Npgsql;
using Xunit.Abstractions;

namespace Chirps.Tests.Postgres;

/// <summary>What a node takes from a database that it shares with the application.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class CostTests(SharedServer shared, ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly CancellationToken _none = CancellationToken.None;

    private readonly string _schema = SharedServer.NewName();
    private PostgresServer _server = null!;
    private StoreKit _kit = null!;

    /// <summary>With three connections, one runs all statements of a test, so its statistics are complete.</summary>
    private DatabaseSettings Settings => StoreKit.SettingsOf(_server.ConnectionString, _schema) with { ConnectionsMax = 3, Timeout = MeshFixture.WaitTimeout };

    public async Task InitializeAsync()
    {
        _server = await shared.GetAsync();
        _kit = await StoreKit.OpenAsync(Settings);
        foreach (var table in (string[])["pending", "messages", "partitions", "channels"])
        {
            await RunAsync($"alter table chirps.{table} set (autovacuum_enabled = false)");
        }
    }

    public Task DisposeAsync() => _kit.DisposeAsync().AsTask();

    [Theory]
    [InlineData(3, 2)]
    [InlineData(5, 2)]
    [InlineData(8, 4)]
    public async Task A_busy_node_leaves_half_of_a_pool_to_the_application(int size, int held)
    {
        await using var pool = NpgsqlDataSource.Create($"{_server.ConnectionString};Maximum Pool Size={size}");
        await using var kit = await StoreKit.OpenAsync(Settings with { Hosts = [PostgresHost.Of(pool)], ConnectionsMax = 8 });

        await Task.WhenAll(Enumerable.Range(0, 20).Select(writer => kit.AppendAsync(writer * 10, 10)));

        var taken = await Task.WhenAll(Enumerable.Range(0, size - held).Select(_ => pool.OpenConnectionAsync().AsTask()));
        Array.ForEach(taken, static connection => connection.Dispose());
    }

    [Fact]
    public async Task Open_transactions_make_moves_no_more_expensive_and_their_messages_keep_their_order()
    {
        await using var late = await _server.OpenAsync();
        await late.ExecuteAsync($"begin isolation level repeatable read; {Publish(StoreKit.Channel, "late", 1)}", _none);
        await PublishAndMoveAsync("other", "", 1);
        var first = await BuffersAsync("pending", PublishOneAndPollAsync);
        for (var round = 0; round < 100; round++)
        {
            await PublishAndMoveAsync("other", "", 500);
        }

        await RunAsync("analyze chirps.pending"); // as autovacuum does, after which the table looks empty
        var last = await BuffersAsync("pending", PublishOneAndPollAsync);
        await late.ExecuteAsync("commit", _none);
        await PublishAndMoveAsync(StoreKit.Channel, "next", 1);

        output.WriteLine($"Buffers of pending for a transaction: {first} at first, {last} after 50,000 messages");
        Assert.Equal(["late", "next"], await _kit.AllAsync());
        Assert.InRange(last, 1, 4 * first);

        async Task PublishOneAndPollAsync()
        {
            await PublishAndMoveAsync("other", "", 1);
            await _kit.Store.PollAsync(_none);

            // As before each round of delayed messages.
            await _kit.Store.MoveCommittedAsync("other", _none);
        }
    }

    [Fact]
    public async Task A_node_keeps_the_plan_of_its_check_of_marks_and_that_stays_cheap_as_the_table_fills()
    {
        await RunAsync("alter table chirps.handled set (autovacuum_enabled = false)");
        await RunAsync("analyze chirps.handled");
        for (var check = 0; check < 10; check++)
        {
            await CheckAsync();
        }

        await RunAsync("insert into chirps.handled select gen_random_uuid(), 'shop', 'jobs', 'billing', now() from generate_series(1, 20000)");

        Assert.InRange(await BuffersAsync("handled", CheckAsync), 1, 5);
        Assert.Equal(11, await RunAsync("select generic_plans from pg_prepared_statements where statement like '%handled%'"));

        Task CheckAsync() => _kit.Store.IsMarkedAsync("jobs", "billing", Guid.NewGuid(), _none);
    }

    [Fact]
    public async Task The_application_may_discard_the_state_of_a_connection_that_it_has_lent()
    {
        await using var pool = NpgsqlDataSource.Create(_server.ConnectionString);
        await using var kit = await StoreKit.OpenAsync(Settings with { Hosts = [PostgresHost.Of(pool)] });
        await kit.Store.IsMarkedAsync("jobs", "billing", Guid.NewGuid(), _none);

        await kit.Store.Database.RunAsync(new Statement("deallocate all"), Rows.NoneAsync, default, _none);

        Assert.False(await kit.Store.IsMarkedAsync("jobs", "billing", Guid.NewGuid(), _none));
    }

    [Fact]
    public async Task A_node_does_not_keep_reading_the_rows_that_another_one_has_moved()
    {
        await using var dump = await _server.OpenAsync();
        await dump.ExecuteAsync($"begin isolation level repeatable read; select from {_schema}.version", _none);
        await PollAfterMoveElsewhereAsync();

        Assert.InRange(await BuffersAsync("pending", () => _kit.Store.PollAsync(_none)), 1, 20);
    }

    [Fact]
    public async Task A_scan_of_all_rows_that_has_failed_is_not_repeated_at_once()
    {
        await using var dump = await _server.OpenAsync();
        await dump.ExecuteAsync($"begin isolation level repeatable read; select from {_schema}.version", _none);
        await PollAfterMoveElsewhereAsync();
        await RunAsync("alter table chirps.pending rename payload to hidden");
        for (var second = 0; second < 60; second++)
        {
            await Assert.ThrowsAsync<StoreException>(() => _kit.Store.PollAsync(_none));
        }

        await RunAsync("alter table chirps.pending rename hidden to payload");

        Assert.InRange(await BuffersAsync("pending", () => _kit.Store.PollAsync(_none)), 1, 20);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)] // as after the grants of version 0.6.0
    public async Task A_transaction_that_is_too_new_for_the_list_of_running_ones_is_not_passed(bool mayReadSequence)
    {
        var role = SharedServer.NewName();
        await _server.ExecuteAsync($"create role {role} login password 'x'; {new PostgresSchema(_schema).GrantsTo(role)}");
        await _server.ExecuteAsync(mayReadSequence ? "select" : $"revoke all on all sequences in schema {_schema} from {role}");
        await using var kit = await StoreKit.OpenAsync(Settings with { Hosts = PostgresHost.AllOf($"{_server.ConnectionString};Username={role};Password=x") });
        await using var older = await _server.OpenAsync();
        await using var newer = await _server.OpenAsync();
        await older.ExecuteAsync("begin; select pg_current_xact_id()", _none);
        await newer.ExecuteAsync($"begin; {Publish(StoreKit.Channel, "low", 1)}", _none);
        await older.ExecuteAsync($"{Publish(StoreKit.Channel, "high", 1)}; commit", _none);
        await kit.Store.MovePendingAsync(_none);

        await newer.ExecuteAsync("commit", _none);
        await kit.Store.MovePendingAsync(_none);

        Assert.Equal(["high", "low"], await kit.AllAsync());
    }

    [Fact]
    public async Task Messages_are_moved_after_their_sequence_has_gone_back()
    {
        await PublishAndMoveAsync("other", "", 10);

        await RunAsync("select setval('chirps.pending_seq_seq', 1, false)");
        await PublishAndMoveAsync(StoreKit.Channel, "low", 1);

        Assert.Equal(["low"], await _kit.AllAsync());
    }

    [Fact]
    public async Task A_poll_hardly_grows_with_silent_channels_and_still_finds_a_message_without_an_announcement()
    {
        await using var other = await StoreKit.OpenAsync(Settings);
        await WaitInAsync(0, 50);
        var few = await BuffersAsync("%", () => _kit.Store.PollAsync(_none));
        var waiting = await WaitInAsync(50, 450);

        var many = await BuffersAsync("%", () => _kit.Store.PollAsync(_none));
        await other.Store.AppendAsync("499", 0, new[] { ServerKit.Message(1) }, default, _none);
        for (var second = 0; second < 60; second++)
        {
            await _kit.Store.PollAsync(_none);
        }

        output.WriteLine($"Buffers of a poll: {few} for 50 partitions, {many} for 500");
        await waiting[^1].WaitAsync(MeshFixture.WaitTimeout);
        Assert.InRange(many, 1, 3 * few);

        async Task<List<Task>> WaitInAsync(int first, int count)
        {
            await RunAsync($"select count(chirps.ensure('shop', convert_to(n::text, 'UTF8'), 1, 0)) from generate_series({first}, {first + count - 1}) n");
            var waits = new List<Task>();
            foreach (var channel in Enumerable.Range(first, count).Select(static number => $"{number}"))
            {
                await _kit.ReadAsync(new ReadHistory(channel, 0), 0);
                waits.Add(_kit.Store.TryWait(new StoreWait(new ReadHistory(channel, 0) { HasRead = true }, 0, Urgency.Idle))!);
            }

            return waits;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Connecting_and_polling_make_no_traces(bool isOfApplication)
    {
        var (isOwn, traces) = (new AsyncLocal<bool> { Value = true }, 0);

        // OpenTelemetry's default sampler follows the parent. With its own connections, Chirps does not depend on that.
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "Npgsql",
            Sample = (ref options) =>
            {
                var followsParent = isOfApplication && options.Parent != default && !options.Parent.TraceFlags.HasFlag(ActivityTraceFlags.Recorded);
                Interlocked.Add(ref traces, isOwn.Value && !followsParent ? 1 : 0);
                return ActivitySamplingResult.None;
            },
        };
        ActivitySource.AddActivityListener(listener);
        await using var pool = NpgsqlDataSource.Create(_server.ConnectionString);
        await using var kit = await StoreKit.OpenAsync(isOfApplication ? Settings with { Hosts = [PostgresHost.Of(pool)] } : Settings);

        await kit.Store.PollAsync(_none);
        await kit.Store.TrimAsync(_none);

        Assert.Equal(0, traces);
    }

    private string Publish(string channel, string text, int count) => $"""
        insert into {_schema}.pending (cluster, channel, partitions, retention, key_hash, origin, id, headers, payload)
        select 'shop', '{channel}', 1, 0, 0, 0, gen_random_uuid(), '', '{text}' from generate_series(1, {count})
        """;

    private async Task PublishAndMoveAsync(string channel, string text, int count)
    {
        await RunAsync(Publish(channel, text, count));
        for (var mayHaveMore = true; mayHaveMore;)
        {
            mayHaveMore = await _kit.Store.MovePendingAsync(_none);
        }
    }

    private async Task PollAfterMoveElsewhereAsync()
    {
        await RunAsync(Publish("other", "", 20_000));
        await RunAsync("delete from chirps.pending");
        await _kit.Store.PollAsync(_none);
    }

    private Task<long> RunAsync(string sql) => _kit.Store.Database.RunAsync(new Statement(sql), Rows.ValueAsync<long>, default, _none);

    /// <summary>Returns how many buffers of some tables and their indexes an action reads.</summary>
    private async Task<long> BuffersAsync(string tables, Func<Task> action)
    {
        var before = await CountAsync();
        await action();
        return await CountAsync() - before;

        async Task<long> CountAsync()
        {
            await RunAsync("select count(*) from pg_stat_force_next_flush()");
            return await RunAsync($"""
                select sum(heap_blks_hit + heap_blks_read + idx_blks_hit + idx_blks_read)::bigint from pg_statio_user_tables
                where schemaname = '{_schema}' and relname like '{tables}'
                """);
        }
    }
}
