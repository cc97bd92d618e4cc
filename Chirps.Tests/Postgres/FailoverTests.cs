using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Chirps.Channels.Stores;
using Chirps.Iggy.Durable;
using Chirps.Postgres;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;
using Xunit.Abstractions;

namespace Chirps.Tests.Postgres;

/// <summary>A real primary with standbys, and what happens to it.</summary>
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class FailoverTests(ITestOutputHelper output)
{
    private static readonly CancellationToken _none = CancellationToken.None;

    [Fact]
    [Expects(LogEvent.PostgresUnavailable, LogEvent.PartitionWentBack, LogEvent.PartitionUnreadable, LogEvent.DurableHeldUp)]
    public async Task With_a_synchronous_standby_no_message_is_lost_stored_twice_or_skipped_and_no_key_has_two_handlers()
    {
        await using var cluster = await PostgresCluster.StartAsync(standbys: 2);
        await using var hosts = new MeshHosts { Postgres = options => (options.ConnectionString, options.ServerTimeout) = (cluster.ConnectionString, TimeSpan.FromSeconds(3)) };
        await using var work = new Workload(await hosts.StartAsync("a", "b", "c"));

        foreach (var fault in PostgresCluster.Faults)
        {
            await work.ContinuesAsync();
            var former = await cluster.CauseAsync(fault);
            var watch = Stopwatch.StartNew();
            await work.ContinuesAsync();
            output.WriteLine($"{fault}: new messages were handled {watch.Elapsed.TotalSeconds:F1} s after the promotion");
            if (former is not null)
            {
                await former.ThawAsync();
                await work.ContinuesAsync();
                await cluster.RejoinAsync(former);
            }
        }

        output.WriteLine(await work.VerifyAsync());
    }

    [Fact]
    [Expects(LogEvent.PostgresUnavailable, LogEvent.PartitionUnreadable, LogEvent.DurableHeldUp)]
    public async Task A_message_is_handled_again_if_a_failover_has_lost_the_commit_of_its_handler()
    {
        await using var cluster = await PostgresCluster.StartAsync(standbys: 1);
        await using var hosts = new MeshHosts { Postgres = options => options.ConnectionString = cluster.ConnectionString };
        var mesh = (await hosts.StartAsync("a"))[0];
        var (began, detached, isChecked) = (new TaskCompletionSource(), new TaskCompletionSource(), new TaskCompletionSource());

        // The second message of a key begins only when the mark of the first one has been checked.
        await mesh.PublishAsync("orders", 1, new SendOptions { OrderingKey = "k" });
        await mesh.PublishAsync("orders", 2, new SendOptions { OrderingKey = "k" });
        await using var consumer = mesh.Consume<int>("orders", "billing", async (order, message, _) =>
        {
            if (order == 2)
            {
                isChecked.TrySetResult();
                return;
            }

            began.TrySetResult();
            await detached.Task;
            await using var connection = await cluster.Primary.OpenAsync();

            // A commit whose wait for the standby is canceled succeeds in the same way.
            await connection.ScalarAsync<string>("select set_config('synchronous_commit', 'local', false)", _none);
            await using var transaction = await connection.BeginTransactionAsync(_none);
            await message.TryMarkHandledAsync(transaction, _none);
            await transaction.CommitAsync(_none);
        });
        await began.Task.WaitAsync(MeshFixture.WaitTimeout);
        await cluster.DetachAsync();
        detached.SetResult();
        await isChecked.Task.WaitAsync(MeshFixture.WaitTimeout);

        await cluster.Primary.CrashAsync();
        await cluster.FailOverAsync();
        await cluster.Primary.SetAsync("synchronous_standby_names", "");

        await cluster.Primary.UntilAsync("select exists (select from chirps.progress where done = 2)");
        Assert.Equal(1, await cluster.Primary.ScalarAsync<long>("select count(*) from chirps.handled"));
    }

    [Theory]
    [InlineData("select 1", 0)]
    [InlineData("alter role app set synchronous_commit = off", 1)]
    [InlineData("revoke execute on function pg_walfile_name from public", 0)] // as on some hosted databases
    public async Task A_new_connection_sets_groups_back_only_if_commits_of_their_handlers_can_be_lost(string setup, int failovers)
    {
        await using var server = await PostgresServer.StartAsync();
        await server.ExecuteAsync($"create role app login password 'app'; grant all on database postgres to app; {setup}");
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf($"{server.ConnectionString};Username=app;Password=app"));

        kit.Store.Database.Current!.End("test");

        await MeshFixture.Eventually("it is connected again", () => kit.Store.Database.Sessions == 2);
        Assert.Equal(failovers, kit.Store.Database.Failovers);
    }

    [Fact]
    public async Task A_node_with_the_pool_of_the_application_follows_a_name_that_moves_away_from_a_standby()
    {
        await using var cluster = await PostgresCluster.StartAsync(standbys: 1);
        using var name = new TcpProxy(IPEndPoint.Parse(cluster.Standbys[0].Host));
        await using var pool = NpgsqlDataSource.Create(PostgresServer.ConnectionStringOf(name.EndPoint.ToString()));
        await using var kit = new StoreKit(StoreKit.SettingsOf(cluster.ConnectionString) with { Hosts = [PostgresHost.Of(pool)] });
        await MeshFixture.Eventually("it finds the standby", () => kit.Store.Database.Failure == "it is a standby, or read-only");

        name.Server = IPEndPoint.Parse(cluster.Primary.Host);

        await MeshFixture.Eventually("it is connected", () => kit.Store.IsConnected);
    }

    [Fact]
    public async Task A_transaction_on_a_former_primary_that_still_runs_is_refused()
    {
        await using var cluster = await PostgresCluster.StartAsync(standbys: 1, isSynchronous: false);
        await (await StoreKit.OpenAsync(StoreKit.SettingsOf(cluster.ConnectionString) with { Cluster = "chirps" })).DisposeAsync();
        await cluster.Standbys[0].UntilAsync("select exists (select from chirps.clusters)");
        await using var stale = await cluster.Primary.OpenAsync();
        await cluster.FailOverAsync();
        await using var hosts = new MeshHosts { Postgres = options => options.ConnectionString = cluster.Primary.ConnectionString };
        var mesh = (await hosts.StartAsync("a"))[0];
        await using var fresh = await cluster.Primary.OpenAsync();
        await using var kept = await fresh.BeginTransactionAsync();
        await using var lost = await stale.BeginTransactionAsync();

        await mesh.PublishAsync(kept, "orders", 1);
        var refusal = await Assert.ThrowsAsync<NpgsqlException>(() => mesh.PublishAsync(lost, "orders", 2));

        Assert.True(refusal.IsTransient);
        Assert.Contains("former primary", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transaction_that_reaches_a_restored_server_before_its_node_is_accepted()
    {
        await using var former = await PostgresCluster.StartAsync(standbys: 1, isSynchronous: false);
        await former.FailOverAsync(); // so the new server has a lower timeline
        await using var restored = await PostgresServer.StartAsync();
        using var name = new TcpProxy(IPEndPoint.Parse(former.Primary.Host));
        await using var hosts = new MeshHosts { Postgres = options => options.ConnectionString = PostgresServer.ConnectionStringOf(name.EndPoint.ToString()) };
        var mesh = (await hosts.StartAsync("a"))[0];
        Assert.Equal(SendOutcome.Persisted, (await mesh.PublishAsync("orders", 1)).Outcome);
        await restored.RunProgramAsync("pg_dump", "--dbname", former.Primary.Source, "--format=custom", "--file", restored.PathOf("dump"));
        await restored.RunProgramAsync("pg_restore", "--dbname", restored.Source, restored.PathOf("dump"));

        name.Server = IPEndPoint.Parse(restored.Host);
        await using var connection = await restored.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        await mesh.PublishAsync(transaction, "orders", 2);
        await transaction.CommitAsync();

        var stored = await mesh.FirstStoredAsync<int>("orders", 2);
        Assert.Equal([1, 2], stored.Select(static message => message.Value).Order());
    }

    [Fact]
    public async Task Channels_can_be_created_after_a_move_that_left_the_sequences_behind()
    {
        await using var server = await PostgresServer.StartAsync();
        await using var hosts = new MeshHosts { Postgres = options => options.ConnectionString = server.ConnectionString };
        var mesh = (await hosts.StartAsync("a"))[0];
        Assert.Equal(SendOutcome.Persisted, (await mesh.PublishAsync("orders", 1)).Outcome);

        await server.ExecuteAsync("select count(setval(oid, 1, false)) from pg_class where relkind = 'S'");

        Assert.Equal(SendOutcome.Persisted, (await mesh.PublishAsync("invoices", 1)).Outcome);
    }

    [Fact]
    public async Task A_warning_that_does_not_concern_the_standbys_fails_no_commit()
    {
        await using var server = await PostgresServer.StartAsync();
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf(server.ConnectionString));
        await server.ExecuteAsync("create function warn() returns trigger language plpgsql as $$ begin raise warning 'vacuum soon'; return null; end $$");
        await server.ExecuteAsync("create trigger warn after insert on chirps.messages execute function warn()");

        await kit.AppendAsync(0, 1);

        Assert.Equal(["0"], await kit.AllAsync());
    }

    [Fact]
    public async Task A_commit_that_no_standby_has_confirmed_is_unknown_and_so_is_its_repeat()
    {
        await using var cluster = await PostgresCluster.StartAsync(standbys: 1);
        var settings = StoreKit.SettingsOf($"{cluster.ConnectionString};Options=-c synchronous_commit=local -c client_min_messages=error") with { Timeout = MeshFixture.WaitTimeout };
        await using var first = await StoreKit.OpenAsync(settings);
        await using var second = await StoreKit.OpenAsync(settings with { Hosts = PostgresHost.AllOf(cluster.ConnectionString) });
        var message = new[] { ServerKit.Message(1) with { Id = 1 } };
        await cluster.DetachAsync();

        foreach (var kit in new[] { first, second })
        {
            var append = kit.Store.AppendAsync(StoreKit.Channel, 0, message, default, _none).AsTask();
            await cluster.Primary.UntilAsync("select count(pg_cancel_backend(pid)) > 0 from pg_stat_activity where wait_event = 'SyncRep' and query like '%append%'");

            Assert.True((await Assert.ThrowsAsync<StoreException>(() => append)).MayHaveTakenEffect);
        }

        Assert.Equal(1, await cluster.Primary.ScalarAsync<long>("select count(*) from chirps.messages"));
    }

    [Fact]
    public async Task Without_its_standbys_a_primary_counts_as_unavailable_and_keeps_no_abandoned_sessions()
    {
        await using var cluster = await PostgresCluster.StartAsync(standbys: 1);
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf(cluster.ConnectionString) with { Timeout = TimeSpan.FromSeconds(2) });
        await cluster.DetachAsync();

        Assert.True((await Assert.ThrowsAsync<StoreException>(() => kit.AppendAsync(0, 1))).MayHaveTakenEffect);

        await MeshFixture.Eventually("it names the cause", () => kit.Store.Database.Failure?.Contains("Check its synchronous standbys", StringComparison.Ordinal) == true);
        await cluster.Primary.UntilAsync("select count(*) <= 1 from pg_stat_activity where application_name = 'chirps'");
        await cluster.Standbys[0].FollowAsync(cluster.Primary);
        await MeshFixture.Eventually("it is connected", () => kit.Store.IsConnected);
    }

    [Fact]
    public async Task A_reader_leaves_a_former_primary_that_still_answers_and_reads_what_has_replaced_the_lost_messages()
    {
        await using var cluster = await PostgresCluster.StartAsync(standbys: 1, isSynchronous: false);
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf(cluster.ConnectionString) with { SuccessorInterval = TimeSpan.FromMilliseconds(100) });
        await kit.AppendAsync(0, 3);
        await cluster.Standbys[0].UntilAsync("select count(*) = 3 from chirps.messages");
        await cluster.DetachAsync();
        await kit.AppendAsync(3, 2);
        var history = new ReadHistory(StoreKit.Channel, 0);
        for (var from = 0ul; from < 5; from++)
        {
            (await kit.ReadAsync(history, from, count: 1)).Messages!.Dispose();
        }

        await cluster.FailOverAsync();

        await MeshFixture.Eventually("it uses the successor", () => kit.Store.Database.Current?.Facts.Timeline == 2);
        await kit.AppendAsync(10, 3);
        Assert.Equal(PartitionAnswer.Restart(3), await kit.ReadAsync(history, 5));
        Assert.Equal(["0", "1", "2", "10", "11", "12"], await kit.AllAsync());
    }

    [Fact]
    [Expects(LogEvent.PostgresUnavailable)]
    public async Task An_application_starts_while_its_database_is_away_and_queues_its_messages()
    {
        await using var server = await PostgresServer.StartAsync();
        await server.StopAsync();
        await using var hosts = new MeshHosts { Postgres = options => options.ConnectionString = $"{server.ConnectionString};Password=hunter2" };
        var services = (await hosts.StartHostAsync("a")).Services;
        var (mesh, channels) = (services.GetRequiredService<IMesh>(), services.GetRequiredService<IDurableChannels>());

        Assert.Equal(SendOutcome.Queued, (await mesh.PublishAsync("orders", 1)).Outcome);
        Assert.StartsWith($"PostgreSQL at {server.Host}/postgres cannot be used", channels.Status.Problem, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", channels.Status.ToString(), StringComparison.Ordinal);
        await server.RunAsync();

        Assert.Equal(1, (await mesh.FirstStoredAsync<int>("orders", 1))[0].Value);
        Assert.Contains("no synchronous standby", channels.Status.Caveat, StringComparison.Ordinal);
    }

    /// <summary>Each node publishes numbers for four keys without a pause, and all nodes handle them as one group.</summary>
    private sealed class Workload : IAsyncDisposable
    {
        private readonly IMesh[] _meshes;
        private readonly IMeshSubscription[] _consumers;
        private readonly Task[] _publishers;
        private readonly ConcurrentDictionary<int, SendOutcome> _receipts = new();
        private readonly ConcurrentDictionary<int, int> _handled = new();
        private readonly ConcurrentDictionary<string, IMesh> _running = new();
        private readonly ConcurrentDictionary<string, int> _newestByKey = new();
        private readonly ConcurrentQueue<string> _overlaps = new();
        private volatile bool _isStopped;
        private int _next;

        public Workload(IMesh[] meshes)
        {
            _meshes = meshes;
            _consumers = [.. meshes.Select(mesh => mesh.Consume<int>("orders", "billing", (number, message, _) => HandleAsync(mesh, number, message.Key!), new() { Concurrency = 4 }))];
            _publishers = [.. Enumerable.Range(0, 4 * meshes.Length).Select(key => Task.Run(() => PublishAsync(meshes[key % meshes.Length], $"key {key}")))];
        }

        /// <summary>Waits until each key has had a message handled that was published after this call.</summary>
        public Task ContinuesAsync()
        {
            var first = Volatile.Read(ref _next) + 1;
            return MeshFixture.Eventually("new messages of all keys are handled", () => _newestByKey.Count(newest => newest.Value >= first) == _publishers.Length);
        }

        public async Task<string> VerifyAsync()
        {
            await StopAsync();
            int[] promised = [.. _receipts.Where(static receipt => receipt.Value is SendOutcome.Persisted or SendOutcome.Queued).Select(static receipt => receipt.Key)];
            await MeshFixture.Eventually("each persisted or queued message is handled", () => promised.All(_handled.ContainsKey));
            var stored = await _meshes[0].ReplayAsync<int>("orders").ToListAsync();
            int[] numbers = [.. stored.Select(static message => message.Value)];

            Assert.Empty(promised.Except(numbers));
            Assert.Equal(numbers.Length, numbers.Distinct().Count());
            Assert.All(stored.GroupBy(static message => message.Key, static message => message.Value), static key => Assert.Equal(key.Order(), key));
            Assert.DoesNotContain(SendOutcome.Rejected, _receipts.Values);
            Assert.Empty(_overlaps);
            await MeshFixture.Eventually("no stored message is skipped", () => numbers.All(_handled.ContainsKey));
            return $"{string.Join(", ", _receipts.Values.CountBy(static outcome => outcome))}; handled again: {_handled.Values.Sum() - _handled.Count}";
        }

        public async ValueTask DisposeAsync()
        {
            await StopAsync();
            await Task.WhenAll(_consumers.Select(static consumer => consumer.DisposeAsync().AsTask()));
        }

        private Task StopAsync()
        {
            _isStopped = true;
            return Task.WhenAll(_publishers);
        }

        private async Task PublishAsync(IMesh mesh, string key)
        {
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            while (!_isStopped && await pace.WaitForNextTickAsync())
            {
                var number = Interlocked.Increment(ref _next);
                _receipts[number] = (await mesh.PublishAsync("orders", number, new SendOptions(OrderingKey: key))).Outcome;
            }
        }

        private async ValueTask HandleAsync(IMesh mesh, int number, string key)
        {
            if (!_running.TryAdd(key, mesh))
            {
                _overlaps.Enqueue($"{key}: {number}");
            }

            await Task.Yield();
            _handled.AddOrUpdate(number, 1, static (_, count) => count + 1);
            _newestByKey[key] = number;
            _running.TryRemove(key, out _);
        }
    }
}
