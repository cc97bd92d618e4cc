using System.Collections.Concurrent;
using System.Transactions;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Postgres;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Npgsql;

namespace Chirps.Tests.Postgres;

/// <summary>Publishing and handling in the application's transaction.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class TransactionTests(SharedServer shared) : IAsyncLifetime
{
    private static readonly SendOptions _key = new(OrderingKey: "k");

    private readonly MeshHosts _hosts = new();
    private readonly ConcurrentQueue<int> _handled = new();
    private PostgresServer _server = null!;

    public async Task InitializeAsync() => (_server, _hosts.Postgres) = (await shared.GetAsync(), await shared.NewStoreAsync());

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Committed_messages_arrive_in_order_and_others_never()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        await using var consumer = Consume(meshes[1]);

        for (var first = 0; first < 30; first += 3)
        {
            await PublishAsync(meshes[first % 2], commits: false, -1);
            await PublishAsync(meshes[first % 2], commits: true, first, first + 1, first + 2);
        }

        await MeshFixture.Eventually("all are handled", () => _handled.Contains(29));
        Assert.Equal(Enumerable.Range(0, 30), _handled);
    }

    [Fact]
    public async Task A_message_keeps_its_id_and_headers_and_goes_to_the_partition_of_its_key()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var connection = await _server.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        var ids = new Dictionary<string, Guid>();
        foreach (var key in new[] { "a", "b", "ü\0", "d", "e", "f" })
        {
            ids[key] = await mesh.PublishAsync(transaction, "orders", key, new SendOptions(OrderingKey: key) { Headers = new MessageHeaders([new("tenant", "t")]) });
        }

        await transaction.CommitAsync();

        foreach (var message in await mesh.FirstStoredAsync<string>("orders", ids.Count))
        {
            var plain = await mesh.PublishAsync("orders", "", new SendOptions(OrderingKey: message.Value));
            Assert.Equal((ids[message.Value], message.Value, plain.Partition, "t"), (message.MessageId, message.Key, message.Partition, message.Headers["tenant"]));
        }
    }

    [Fact]
    public async Task A_large_import_keeps_its_order_and_does_not_delay_other_channels()
    {
        const int Imported = 2500;
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var connection = await _server.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        for (var number = 0; number < Imported; number++)
        {
            await mesh.PublishAsync(transaction, "import", number, _key);
        }

        await mesh.PublishAsync(transaction, "orders", 0);
        await transaction.CommitAsync();

        var imported = await mesh.FirstStoredAsync<int>("import", Imported);
        var order = await mesh.ReplayAsync<int>("orders").SingleAsync();
        Assert.Equal(Enumerable.Range(0, Imported), imported.Select(static message => message.Value));
        Assert.InRange(imported.Count(message => message.StoredAt <= order.StoredAt), 0, Imported / 2);
    }

    [Fact]
    public async Task A_session_that_began_without_a_backlog_does_not_read_all_of_one_for_each_batch()
    {
        const int Backlog = 20_000;
        var options = new Chirps.Node.PostgresOptions();
        _hosts.Postgres!(options);
        await (await StoreKit.OpenAsync(StoreKit.SettingsOf(_server.ConnectionString, options.Schema))).DisposeAsync();
        await using var connection = await _server.OpenAsync();
        await using var moves = connection.CreateCommand();
        moves.CommandText = $"""
            set local search_path = {options.Schema};
            {MoveAfterAdding(1)}
            {MoveAfterAdding(Backlog)}
            select idx_tup_fetch + seq_tup_read from pg_stat_xact_user_tables where relid = 'pending'::regclass
            """;

        Assert.InRange((long)(await moves.ExecuteScalarAsync())!, 1, Backlog / 4);

        static string MoveAfterAdding(int count) => $"""
            insert into pending (cluster, channel, partitions, retention, key_hash, origin, id, headers, payload)
            select 'c', 'orders', 1, 0, 0, 0, gen_random_uuid(), '', '' from generate_series(1, {count});
            do $$ begin perform move_pending('c'); end $$;
            """;
    }

    [Fact]
    public async Task An_open_transaction_delays_no_other_publisher_and_is_not_skipped()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var consumer = Consume(mesh);
        await using var connection = await _server.OpenAsync();
        await using var slow = await connection.BeginTransactionAsync();
        await mesh.PublishAsync(slow, "orders", 1, _key);

        await PublishAsync(mesh, commits: true, 2);
        await MeshFixture.Eventually("the later one is handled", () => _handled.Contains(2));
        await mesh.PublishAsync("orders", 3, _key);
        await slow.CommitAsync();

        await MeshFixture.Eventually("the slow one is handled", () => _handled.Contains(1));
        Assert.Equal([2, 3, 1], _handled);
    }

    [Fact]
    public async Task A_repeated_id_aborts_no_transaction_and_is_stored_once()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var consumer = Consume(mesh);
        var same = _key with { MessageId = Guid.NewGuid() };
        await using var connection = await _server.OpenAsync();
        for (var round = 0; round < 2; round++)
        {
            await using var transaction = await connection.BeginTransactionAsync();
            await mesh.PublishAsync(transaction, "orders", 1, same);
            await mesh.PublishAsync(transaction, "orders", 1, same);
            await transaction.CommitAsync();
            await MeshFixture.Eventually("it is handled", () => !_handled.IsEmpty);
        }

        await PublishAsync(mesh, commits: true, 2);

        await MeshFixture.Eventually("the last one is handled", () => _handled.Contains(2));
        Assert.Equal([1, 2], _handled);
    }

    [Fact]
    public async Task Another_node_delivers_the_message_of_one_that_has_died_before_the_commit()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        await using var consumer = Consume(meshes[0]);
        await using var connection = await _server.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        await meshes[1].PublishAsync(transaction, "orders", 7);

        await _hosts.KillAsync(meshes[1]);
        await transaction.CommitAsync();

        await MeshFixture.Eventually("it is handled", () => _handled.Contains(7));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)] // as that of EF Core
    public async Task A_connection_publishes_with_its_TransactionScope_and_never_without_a_transaction(bool isOpen)
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var consumer = Consume(mesh);
        await using var pool = NpgsqlDataSource.Create(_server.ConnectionString);

        await Assert.ThrowsAsync<InvalidOperationException>(() => SendAsync(1));
        using (new TransactionScope(TransactionScopeAsyncFlowOption.Enabled))
        {
            await SendAsync(2);
        }

        using (var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled))
        {
            await SendAsync(3);
            await SendAsync(4);
            scope.Complete();
        }

        await MeshFixture.Eventually("the last one is handled", () => _handled.Contains(4));
        Assert.Equal([3, 4], _handled);

        async Task SendAsync(int number)
        {
            await using var connection = isOpen ? await pool.OpenConnectionAsync() : pool.CreateConnection();
            await mesh.PublishAsync(connection, "orders", number, _key);
        }
    }

    [Fact]
    public async Task A_transaction_whose_snapshot_is_older_than_the_schema_can_publish()
    {
        await using var connection = await _server.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync(System.Data.IsolationLevel.Serializable);
        await connection.ExecuteAsync("select 1", CancellationToken.None);
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var consumer = Consume(mesh);

        await mesh.PublishAsync(transaction, "orders", 1);
        await transaction.CommitAsync();

        await MeshFixture.Eventually("it is handled", () => _handled.Contains(1));
    }

    [Fact]
    public async Task A_backlog_that_moves_slowly_has_the_age_of_its_oldest_message()
    {
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf(_server.ConnectionString, SharedServer.NewName()));
        var clock = new FakeTimeProvider();
        await using var mover = new PendingMover(kit.Store, clock, NullLogger.Instance);
        PendingRange[] polls = [new(1, 100), new(40, 120), new(80, 140), new(130, 160), default];

        Assert.Equal([0, 20, 40, 20, 0], Array.ConvertAll(polls, pending =>
        {
            clock.Advance(TimeSpan.FromSeconds(20));
            mover.Found(pending);
            return (int)mover.Age.TotalSeconds;
        }));
    }

    [Theory]
    [InlineData(PostgresErrorCodes.QueryCanceled, "committed messages cannot be looked up: no (57014)")]
    [InlineData(PostgresErrorCodes.ReadOnlySqlTransaction, null)]
    public async Task Polls_that_keep_failing_are_a_problem_unless_the_server_is_away(string state, string? expected)
    {
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf(_server.ConnectionString, SharedServer.NewName()));
        var (clock, failure) = (new FakeTimeProvider(), PostgresErrors.Translate(new PostgresException("no", "ERROR", "ERROR", state), isWrite: false));
        await using var mover = new PendingMover(kit.Store, clock, NullLogger.Instance);

        mover.NotFound(failure);
        Assert.Null(mover.Problem);
        clock.Advance(TimeSpan.FromSeconds(30));
        mover.NotFound(failure);

        Assert.Equal(expected, mover.Problem);
        mover.Found(default);
        Assert.Null(mover.Problem);
    }

    [Fact]
    public async Task A_reported_commit_ends_the_watch_of_that_transaction_without_a_query()
    {
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf(_server.ConnectionString, SharedServer.NewName()));
        await using var mover = new PendingMover(kit.Store, TimeProvider.System, NullLogger.Instance);

        // By the answer of the server, these have not ended.
        mover.Watch(long.MaxValue, "reported");
        mover.Watch(long.MaxValue - 1, "open");
        mover.Committed(long.MaxValue);

        await MeshFixture.Eventually("its messages have moved", () => !mover.MayHave("reported"));
        Assert.True(mover.MayHave("open"));
    }

    [Fact]
    public async Task Every_refusal_throws()
    {
        var mesh = (await _hosts.StartHostAsync("a", configure: static options => options.Limits.DurableBytes = 100)).Services.GetRequiredService<IMesh>();
        var (empty, copy) = (SharedServer.NewName(), SharedServer.NewName());
        await _server.ExecuteAsync($"create database {empty}");
        await _server.ExecuteAsync($"create database {copy}");
        var options = new Chirps.Node.PostgresOptions();
        _hosts.Postgres!(options);
        await (await StoreKit.OpenAsync(StoreKit.SettingsOf($"{_server.ConnectionString};Database={copy}", options.Schema) with { Cluster = "chirps" })).DisposeAsync();
        await using var connection = await _server.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();

        await Assert.ThrowsAsync<ArgumentException>(() => mesh.PublishAsync(transaction, "orders", new string('x', 200)));
        await Assert.ThrowsAsync<ArgumentException>(() => mesh.PublishAsync(transaction, "chirps.groups", 1));
        await transaction.CommitAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(() => mesh.PublishAsync(transaction, "orders", 1));
        foreach (var database in new[] { empty, copy })
        {
            await using var other = await _server.OpenAsync(database);
            await using var foreign = await other.BeginTransactionAsync();
            var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => mesh.PublishAsync(foreign, "orders", 1));
            Assert.Contains($"/{database}, which is not the database of this node's channels", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_message_is_marked_as_handled_once_for_each_group_and_only_by_a_commit()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        var (billing, audit) = (new TaskCompletionSource<MeshMessage<int>>(), new TaskCompletionSource<MeshMessage<int>>());
        await using var one = mesh.Consume<int>("orders", "billing", (_, message, _) => Take(billing, message));
        await using var two = mesh.Consume<int>("orders", "audit", (_, message, _) => Take(audit, message));
        await mesh.PublishAsync("orders", 1);
        var message = await billing.Task.WaitAsync(MeshFixture.WaitTimeout);
        await using var connection = await _server.OpenAsync();
        await using var second = await _server.OpenAsync();
        await using (var failed = await connection.BeginTransactionAsync())
        {
            await connection.ExecuteAsync("set local synchronous_commit = off", CancellationToken.None);
            Assert.True(await message.TryMarkHandledAsync(failed));
            Assert.Equal("local", await connection.ScalarAsync<string>("show synchronous_commit", CancellationToken.None));
        }

        await using var transaction = await connection.BeginTransactionAsync();
        await using var concurrent = await second.BeginTransactionAsync();
        Assert.True(await message.TryMarkHandledAsync(transaction));
        var repeat = message.TryMarkHandledAsync(concurrent);
        await _server.UntilAsync($"select cardinality(pg_blocking_pids({second.ProcessID})) > 0");
        await transaction.CommitAsync();

        Assert.False(await repeat);
        Assert.True(await (await audit.Task.WaitAsync(MeshFixture.WaitTimeout)).TryMarkHandledAsync(concurrent));
        var replayed = await mesh.ReplayAsync<int>("orders").SingleAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(() => replayed.TryMarkHandledAsync(concurrent));

        static ValueTask Take(TaskCompletionSource<MeshMessage<int>> result, MeshMessage<int> message)
        {
            _ = Task.Run(() => result.TrySetResult(message));
            return default;
        }
    }

    [Fact]
    public async Task A_move_counts_the_repeated_messages_whose_marks_may_have_expired()
    {
        var usual = (await _hosts.StartHostAsync("a")).Services;
        var (mesh, channels) = (usual.GetRequiredService<IMesh>(), usual.GetRequiredService<IDurableChannels>());
        await Task.WhenAll(Enumerable.Range(0, 5).Select(async order => await mesh.PublishAsync("orders", order)));
        await using var billing = mesh.Consume<int>("orders", "billing", static (_, _, _) => default);
        await MeshFixture.Eventually("all are handled", async () => await channels.LagAsync("orders") is [{ Lag: 0 }]);
        var preview = new GroupMoveSettings { IsPreview = true };

        Assert.Equal((5ul, 0ul), await CountAsync(preview));
        Assert.Equal((5ul, 5ul), await CountAsync(preview with { ClearHandled = true }));
        usual.GetRequiredService<Chirps.Node.INodeContext>().Options.Backends.Postgres.KeepHandled = TimeSpan.FromSeconds(1);
        await MeshFixture.Eventually("the marks have expired", async () => await CountAsync(preview) == (5, 5));

        async Task<(ulong, ulong)> CountAsync(GroupMoveSettings settings)
        {
            var move = await channels.MoveGroupAsync("orders", "billing", ReplayStart.Beginning, settings);
            return (move.Repeated, move.Unmarked);
        }
    }

    [Fact]
    public async Task A_move_clears_the_marks_of_its_own_group_only_on_request()
    {
        var services = (await _hosts.StartHostAsync("a")).Services;
        var (mesh, channels) = (services.GetRequiredService<IMesh>(), services.GetRequiredService<IDurableChannels>());
        await mesh.PublishAsync("orders", 1);
        Assert.True(await MarkAsync("billing") && await MarkAsync("audit"));

        await channels.MoveGroupAsync("orders", "billing", ReplayStart.Beginning, new GroupMoveSettings { ClearHandled = true });
        await channels.MoveGroupAsync("orders", "audit", ReplayStart.Beginning);

        Assert.Equal((true, false), (await MarkAsync("billing"), await MarkAsync("audit")));

        async Task<bool> MarkAsync(string group)
        {
            var isNew = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            await using var consumer = mesh.Consume<int>("orders", group, async (_, message, stop) =>
            {
                await using var connection = await _server.OpenAsync();
                await using var transaction = await connection.BeginTransactionAsync(stop);
                isNew.SetResult(await message.TryMarkHandledAsync(transaction, stop));
                await transaction.CommitAsync(stop);
            });
            return await isNew.Task.WaitAsync(MeshFixture.WaitTimeout);
        }
    }

    [Fact]
    public async Task A_message_without_a_transaction_follows_one_that_its_node_has_committed()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];

        for (var number = 0; number < 40; number += 2)
        {
            await PublishAsync(mesh, commits: true, number);
            await mesh.PublishAsync("orders", number + 1, _key);
        }

        Assert.Equal(Enumerable.Range(0, 40), (await mesh.FirstStoredAsync<int>("orders", 40)).Select(static message => message.Value));
    }

    [Fact]
    public async Task Calls_that_are_awaited_together_keep_their_order()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var connection = await _server.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();

        await Task.WhenAll(Enumerable.Range(0, 50).Select(number => mesh.PublishAsync(transaction, "orders", number, _key)));
        await transaction.CommitAsync();

        Assert.Equal(Enumerable.Range(0, 50), (await mesh.FirstStoredAsync<int>("orders", 50)).Select(static message => message.Value));
    }

    [Fact]
    [Expects(LogEvent.PostgresUnavailable)]
    public async Task A_transaction_follows_the_messages_that_its_node_has_queued()
    {
        const int Queued = 3000;
        var reachable = _hosts.Postgres;
        _hosts.Postgres = reachable + new Action<PostgresOptions>(static options => options.ConnectionString = $"Host=127.0.0.1;Port={FreePort.Take()};Username=postgres");
        var before = await _hosts.StartHostAsync("a");
        await Task.WhenAll(Enumerable.Range(0, Queued).Select(number => before.Services.GetRequiredService<IMesh>().PublishAsync("orders", number, _key).AsTask()));
        await before.StopAsync();
        _hosts.Postgres = reachable;
        var mesh = (await _hosts.StartHostAsync("a", configure: static options => options.Mesh.Seeds.Nodes = [])).Services.GetRequiredService<IMesh>();

        await PublishAsync(mesh, commits: true, Queued);

        Assert.Equal(Queued, (await mesh.FirstStoredAsync<int>("orders", Queued + 1))[^1].Value);
    }

    [Fact]
    public async Task A_call_that_still_waits_at_the_rollback_fails()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var connection = await _server.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        Task forgotten;

        using (await ConnectionTurn.TakeAsync(connection, CancellationToken.None))
        {
            forgotten = mesh.PublishAsync(transaction, "orders", 1);
            await transaction.RollbackAsync();
        }

        await Assert.ThrowsAsync<InvalidOperationException>(() => forgotten);
    }

    private IMeshSubscription Consume(IMesh mesh) => mesh.Consume<int>("orders", "billing", (number, _, _) =>
    {
        _handled.Enqueue(number);
        return default;
    });

    private async Task PublishAsync(IMesh mesh, bool commits, params int[] numbers)
    {
        await using var connection = await _server.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        foreach (var number in numbers)
        {
            await mesh.PublishAsync(transaction, "orders", number, _key);
        }

        await (commits ? transaction.CommitAsync() : transaction.RollbackAsync());
    }
}
