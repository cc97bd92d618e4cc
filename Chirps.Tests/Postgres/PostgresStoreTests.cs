using Chirps.Channels.Publishing;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Postgres;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;

namespace Chirps.Tests.Postgres;

/// <summary>What PostgreSQL does beyond the store's contract.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PostgresStoreTests(SharedServer shared) : IAsyncLifetime
{
    private const string Channel = StoreKit.Channel;

    private static readonly CancellationToken _none = CancellationToken.None;

    private readonly string _schema = SharedServer.NewName();
    private PostgresServer _server = null!;
    private StoreKit _kit = null!;

    private PostgresStore Store => _kit.Store;

    public async Task InitializeAsync()
    {
        _server = await shared.GetAsync();
        _kit = await StoreKit.OpenAsync(Settings());
    }

    public Task DisposeAsync() => _kit.DisposeAsync().AsTask();

    [Fact]
    public async Task A_repeated_id_is_stored_once_and_gets_its_first_offset()
    {
        IggyMessage[] Messages(params int[] numbers) => [.. numbers.Select(static number => ServerKit.Message(number) with { Id = (UInt128)number })];
        var writer = new ChannelWriter(new FixedSource(Store));
        await writer.WriteAsync(Channel, 0, Messages(1, 2));

        var result = await writer.WriteAsync(Channel, 0, Messages(3, 1, 4, 3, 2));

        Assert.Equal([2ul, 0ul, 3ul, 2ul, 1ul], result.Parts.SelectMany(static part => Enumerable.Range(0, part.Count).Select(index => part.Place!.Value.OffsetOf(index))));
        Assert.Equal(["1", "2", "3", "4"], await _kit.AllAsync());
    }

    [Fact]
    public async Task Writers_of_several_processes_get_consecutive_offsets()
    {
        await using var other = await StoreKit.OpenAsync(Settings());

        await Task.WhenAll(Enumerable.Range(0, 8).Select(writer => (writer % 2 == 0 ? _kit : other).AppendAsync(writer * 25, 25)));

        Assert.Equal(Enumerable.Range(0, 200), (await _kit.AllAsync()).Select(int.Parse).Order());
        Assert.Equal(200ul, (await Store.DescribeAsync(Channel, 0, _none))!.End);
    }

    [Fact]
    public async Task Names_can_have_any_character_and_clusters_are_separate()
    {
        const string name = "a\0b'\"\\ chirps.x $1 😀";
        await using var other = new StoreKit(Settings() with { Cluster = name });
        await other.Store.EnsureAsync(name, new ChannelLayout(1, TimeSpan.Zero), _none);
        await other.Store.AppendAsync(name, 0, new[] { new IggyMessage(default) }, default, _none);
        await other.Store.StoreProgressAsync(name, 0, name, 1, _none);

        Assert.Equal((name, 1ul), (Assert.Single(await other.Store.ListAsync(_none)).Name, await other.Store.LoadProgressAsync(name, 0, name, _none)));
        Assert.Equal(0ul, (await other.Store.FindOneAsync(name, 0, Seek.Oldest, _none))?.Offset);
        Assert.Equal(Channel, Assert.Single(await Store.ListAsync(_none)).Name);
    }

    [Fact]
    public async Task A_read_of_large_messages_is_limited_in_bytes()
    {
        var messages = Enumerable.Repeat(new IggyMessage(new byte[3 << 20]), 5).ToArray();
        (await new ChannelWriter(new FixedSource(Store)).WriteAsync(Channel, 0, messages)).EnsureStored();

        using var read = await Store.FindAsync(Channel, 0, Seek.Oldest, 100, _none);

        Assert.Equal((2, 4ul), (read.Count, read.CurrentOffset));
    }

    [Fact]
    public async Task Retention_removes_old_messages_and_readers_continue_after_the_gap()
    {
        await _kit.AppendAsync(0, 3);
        var history = new ReadHistory(Channel, 0);
        (await _kit.ReadAsync(history, 0, count: 1)).Messages!.Dispose();
        await Store.ConfigureAsync(Channel, TimeSpan.FromMicroseconds(1), _none);

        await Store.TrimAsync(_none);

        Assert.Equal(new PartitionAnswer(null, 3), await _kit.ReadAsync(history, 1));
        Assert.Equal(new PartitionSummary(0, 3, 0, 0), await Store.DescribeAsync(Channel, 0, _none));
        await Store.ConfigureAsync(Channel, TimeSpan.FromDays(1), _none);
        await _kit.AppendAsync(3, 1);
        await Store.TrimAsync(_none);
        Assert.Equal(3ul, (await Store.FindOneAsync(Channel, 0, Seek.Oldest, _none))?.Offset);
    }

    [Fact]
    public async Task A_place_behind_expired_messages_is_stored_until_the_channel_is_emptied()
    {
        await _kit.AppendAsync(0, 3);
        await Store.ConfigureAsync(Channel, TimeSpan.FromMicroseconds(1), _none);
        await Store.TrimAsync(_none);
        var place = new PartitionPlace(3, PartitionPlace.Expired);

        await place.StoreAsync(Store, Channel, 0, "audit", _none);
        Assert.Equal(3ul, await Store.LoadProgressAsync(Channel, 0, "audit", _none));

        await Store.EmptyAsync(Channel, _none);
        await _kit.AppendAsync(3, 5);
        await place.StoreAsync(Store, Channel, 0, "audit", _none);
        Assert.Null(await Store.LoadProgressAsync(Channel, 0, "audit", _none));
    }

    [Fact]
    public async Task The_newest_entries_of_the_group_log_stay_while_no_consumer_runs()
    {
        await Store.EnsureAsync(DurableChannels.GroupLog, new ChannelLayout(1, TimeSpan.FromMicroseconds(1)), _none);
        var writer = new ChannelWriter(new FixedSource(Store));
        await writer.WriteAsync(DurableChannels.GroupLog, 0, new IggyMessage[] { new("old"u8.ToArray()) { Id = 1 } });
        await writer.WriteAsync(DurableChannels.GroupLog, 0, new IggyMessage[] { new("new"u8.ToArray()) { Id = 2 } });

        await Store.TrimAsync(_none);

        Assert.Equal(1ul, (await Store.FindOneAsync(DurableChannels.GroupLog, 0, Seek.Oldest, _none))?.Offset);
    }

    [Fact]
    public async Task The_rows_of_an_emptied_or_deleted_channel_are_removed()
    {
        await _kit.AppendAsync(0, 2);
        await Store.StoreProgressAsync(Channel, 0, "audit", 1, _none);
        await Store.RegisterAsync(Channel, new ReaderRecord(ReaderKind.Named, "audit"), _none);
        await Store.EmptyAsync(Channel, _none);
        await _kit.AppendAsync(2, 1);
        await Store.DeleteAsync(Channel, _none);

        await Store.TrimAsync(_none);

        foreach (var table in (string[])["messages", "partitions", "progress", "readers"])
        {
            Assert.Equal((table, 0), (table, await _server.ScalarAsync<long>($"select count(*) from {_schema}.{table}")));
        }
    }

    [Theory]
    [InlineData(0, 99ul)]
    [InlineData(0, 90ul)]
    [InlineData(100, 90ul)]
    public async Task A_reader_that_is_ahead_of_a_primary_with_a_slow_clock_goes_back_and_skips_nothing(int start, ulong kept)
    {
        await _kit.AppendAsync(0, 100);
        await _server.ExecuteAsync($"update {_schema}.messages set stored = stored + 3600e6");
        var history = new ReadHistory(Channel, 0);
        for (var from = (ulong)start; from <= 100; from++)
        {
            (await _kit.ReadAsync(history, from, count: 1)).Messages?.Dispose();
        }

        var newest = await Store.MarkAtAsync(Channel, 0, 99, _none);
        await _server.ExecuteAsync($"delete from {_schema}.messages where pos >= {kept}");
        await _kit.AppendAsync(1000, 30);

        var refusal = await Assert.ThrowsAsync<StoreException>(() => Store.StoreProgressAsync(Channel, 0, "audit", 100, newest, _none));
        var answer = await _kit.ReadAsync(history, 100);
        Assert.Equal((StoreFault.NoSuchOffset, true), (refusal.Fault, answer.IsRestart));
        Assert.InRange(answer.Next, start == 0 ? kept : kept - (100 - kept), kept);
    }

    [Fact]
    public async Task A_waiting_reader_is_woken_by_the_poll_if_no_announcement_arrives()
    {
        await using var other = await StoreKit.OpenAsync(Settings());
        await _kit.ReadAsync(new ReadHistory(Channel, 0), 0);
        var waiting = Store.TryWait(new StoreWait(new ReadHistory(Channel, 0) { HasRead = true }, 0, Urgency.Idle))!;
        await Store.PollAsync(_none);
        Assert.False(waiting.IsCompleted);

        await other.AppendAsync(0, 1);
        await Store.PollAsync(_none);

        await waiting.WaitAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    public async Task Twenty_nodes_can_create_the_schema_at_once()
    {
        var schema = SharedServer.NewName();
        var kits = Enumerable.Range(0, 20).Select(_ => new StoreKit(StoreKit.SettingsOf(_server.ConnectionString, schema) with { Timeout = MeshFixture.WaitTimeout })).ToArray();
        try
        {
            var sessions = await Task.WhenAll(kits.Select(static kit => kit.Store.Database.FirstAsync(_none)));

            Assert.Single(sessions.Select(static session => session.Created).Distinct());
        }
        finally
        {
            await Task.WhenAll(kits.Select(static kit => kit.DisposeAsync().AsTask()));
        }
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(2, "needs a release of Chirps that knows its version 2")]
    public async Task A_newer_schema_is_used_unless_it_excludes_this_release(int oldest, string? problem)
    {
        await _server.ExecuteAsync($"insert into {_schema}.version values (2, {oldest})");
        await using var other = new StoreKit(Settings());

        var failure = await Record.ExceptionAsync(() => other.Store.Database.FirstAsync(_none));

        Assert.Equal(problem is null, failure is null);
        Assert.Contains(problem ?? "", failure?.Message ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_schema_that_disappears_is_not_created_again_so_that_it_can_be_restored()
    {
        await _kit.AppendAsync(0, 2);
        var (dump, database) = (_server.PathOf(_schema), _server.Source);
        await _server.RunProgramAsync("pg_dump", "--dbname", database, "--schema", _schema, "--format", "custom", "--file", dump);
        await _kit.AppendAsync(2, 2);
        var history = new ReadHistory(Channel, 0);
        (await _kit.ReadAsync(history, 0)).Messages!.Dispose();

        await _server.ExecuteAsync($"drop schema {_schema} cascade");
        await Assert.ThrowsAsync<StoreException>(() => _kit.AppendAsync(9, 1));
        await MeshFixture.Eventually("it names the cause", () => Store.Database.Failure?.Contains("Restore them", StringComparison.Ordinal) == true);
        await _server.RunProgramAsync("pg_restore", "--dbname", database, "--exit-on-error", dump);
        await _kit.AppendAsync(10, 3);

        Assert.Equal(["0", "1", "10", "11", "12"], await _kit.AllAsync());
        Assert.Equal(PartitionAnswer.Restart(0), await _kit.ReadAsync(history, 4));
    }

    [Theory]
    [InlineData("partitions", "progress")]
    [InlineData("channels", "readers")]
    public async Task A_restore_beside_running_nodes_does_not_deadlock_with_their_statements(string first, string second)
    {
        var (dump, database) = (_server.PathOf(_schema), _server.Source);
        await _server.RunProgramAsync("pg_dump", "--dbname", database, "--schema", _schema, "--format", "custom", "--file", dump);
        await using var node = await _server.OpenAsync();
        await node.ExecuteAsync($"begin; select from {_schema}.{first}", _none);

        var restore = _server.RunProgramAsync("pg_restore", "--dbname", database, "--clean", "--exit-on-error", dump);
        await _server.UntilAsync($"select exists (select from pg_locks where relation = '{_schema}.{first}'::regclass and mode = 'AccessExclusiveLock' and not granted)");
        await node.ExecuteAsync($"select from {_schema}.{second}; commit", _none);

        Assert.Null(await Record.ExceptionAsync(() => restore));
    }

    [Fact]
    public async Task A_schema_is_not_used_until_its_restore_has_loaded_every_table()
    {
        await _server.ExecuteAsync($"alter table {_schema}.messages drop constraint messages_pkey");
        await using var other = new StoreKit(Settings());

        var failure = await Assert.ThrowsAsync<StoreException>(() => other.Store.Database.FirstAsync(_none));

        Assert.Contains("is incomplete", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_has_missed_the_start_of_a_restore_creates_no_channel_in_its_empty_tables()
    {
        await _server.ExecuteAsync($"truncate {_schema}.channels; alter table {_schema}.channels drop constraint channels_cluster_name_key");

        await Assert.ThrowsAsync<StoreException>(() => Store.EnsureAsync(Channel, new ChannelLayout(1, TimeSpan.Zero), _none));

        Assert.Equal(0, await _server.ScalarAsync<long>($"select count(*) from {_schema}.channels"));
    }

    [Fact]
    public async Task Ended_sessions_are_replaced_and_open_ones_outlast_a_changed_password()
    {
        var role = SharedServer.NewName();
        await _server.ExecuteAsync($"create role {role} login password 'first'; {new PostgresSchema(_schema).GrantsTo(role)}");
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf($"postgres://{role}:first@{_server.Host}/postgres", _schema));
        var end = $"select pg_terminate_backend(pid, 10000) from pg_stat_activity where usename = '{role}'";

        await _server.ExecuteAsync($"alter role {role} password 'second'");
        await Task.WhenAll(Enumerable.Range(0, 4).Select(writer => kit.AppendAsync(writer, 1)));
        await _server.ExecuteAsync(end);
        var lost = await Assert.ThrowsAsync<StoreException>(() => kit.AppendAsync(4, 1));
        await MeshFixture.Eventually("it names the cause", () => kit.Store.Database.Failure?.Contains("28P01", StringComparison.Ordinal) == true);
        await _server.ExecuteAsync($"alter role {role} password 'first'");
        await kit.AppendAsync(5, 1);

        Assert.Equal((StoreFault.ConnectionLost, true), (lost.Fault, lost.MayHaveTakenEffect));
        Assert.Equal(["0", "1", "2", "3", "5"], (await kit.AllAsync()).Order());
    }

    [Fact]
    public async Task A_store_works_while_the_application_holds_the_rest_of_their_pool()
    {
        await using var source = Npgsql.NpgsqlDataSource.Create($"{_server.ConnectionString};Maximum Pool Size=3");
        await using var kit = await StoreKit.OpenAsync(Settings() with { Hosts = [PostgresHost.Of(source)] });
        await using var held = await source.OpenConnectionAsync();

        await Task.WhenAll(Enumerable.Range(0, 20).Select(writer => kit.AppendAsync(writer, 1)));

        Assert.Equal(20, (await kit.AllAsync()).Count);
    }

    [Fact]
    public async Task A_publisher_does_not_wait_behind_all_readers()
    {
        await using var kit = await StoreKit.OpenAsync(Settings() with { ConnectionsMax = 3 });
        var release = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var holding = kit.Store.Database.RunAsync(new Statement("select 1"), _ => release.Task, default, _none);
        Task<PolledMessages>[] reads = [.. Enumerable.Range(1, 20).Select(count => kit.Store.FindAsync(Channel, 0, Seek.Oldest, count, _none))];
        var appending = kit.AppendAsync(0, 1);

        release.SetResult(true);

        await Task.WhenAll(holding, appending);
        Assert.Single(await Task.WhenAll(reads), static read => read.Count == 0);
    }

    [Fact]
    public async Task Equal_reads_that_wait_share_one_statement_and_each_gets_its_own_messages()
    {
        await using var kit = await StoreKit.OpenAsync(Settings() with { ConnectionsMax = 3 });
        await kit.AppendAsync(0, 2);
        await _server.ScalarAsync<bool>($"""
            create sequence {_schema}.calls;
            alter function {_schema}.end_of rename to uncounted_end_of;
            create function {_schema}.end_of(bytea, bytea, int) returns {_schema}.ends language plpgsql
            as 'begin perform nextval(''{_schema}.calls''); return {_schema}.uncounted_end_of($1, $2, $3); end';
            select true
            """);
        var release = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var holding = kit.Store.Database.RunAsync(new Statement("select 1"), _ => release.Task, default, _none);
        Task<List<string>>[] reads = [.. Enumerable.Range(0, 100).Select(_ => kit.AllAsync())];

        release.SetResult(true);

        await holding;
        Assert.All(await Task.WhenAll(reads), static read => Assert.Equal(2, read.Count));
        Assert.Equal(2, await _server.ScalarAsync<long>($"select last_value from {_schema}.calls"));
    }

    private DatabaseSettings Settings() => StoreKit.SettingsOf(_server.ConnectionString, _schema);
}
