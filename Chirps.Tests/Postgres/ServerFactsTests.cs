using System.Net;
using Chirps.Postgres;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Npgsql;

namespace Chirps.Tests.Postgres;

/// <summary>What a node knows about its server stays true while its connections stay open.</summary>
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class ServerFactsTests : IAsyncLifetime
{
    private PostgresServer _server = null!;

    public async Task InitializeAsync() => _server = await PostgresServer.StartAsync();

    public Task DisposeAsync() => _server.DisposeAsync().AsTask();

    [Fact]
    public async Task A_node_follows_a_name_that_moves_to_a_copy_on_the_same_timeline()
    {
        using var name = new TcpProxy(IPEndPoint.Parse(_server.Host));
        await using var kit = await OpenAsync(PostgresServer.ConnectionStringOf(name.EndPoint.ToString()));
        await using var copy = await _server.StartCopyAsync();

        name.Server = IPEndPoint.Parse(copy.Host);

        await MeshFixture.Eventually("its groups go back to their stored progress", () => kit.Store.Database is { Failovers: > 0, Current: not null });
        await kit.AppendAsync(0, 1);
        Assert.Equal(1, await copy.ScalarAsync<long>("select count(*) from chirps.messages"));
    }

    [Fact]
    public async Task A_transaction_on_the_server_that_a_copy_has_replaced_gets_a_transient_error()
    {
        await (await StoreKit.OpenAsync(StoreKit.SettingsOf(_server.ConnectionString) with { Cluster = "chirps" })).DisposeAsync();
        await using var copy = await _server.StartCopyAsync();

        await AssertTransientAsync(store: copy, stale: _server);
    }

    [Fact]
    public async Task A_transaction_on_the_server_whose_dump_has_become_the_store_gets_a_transient_error()
    {
        await using var former = await PostgresServer.StartAsync();
        await (await StoreKit.OpenAsync(StoreKit.SettingsOf(former.ConnectionString) with { Cluster = "chirps" })).DisposeAsync();
        var dump = former.PathOf("dump");
        await former.RunProgramAsync("pg_dump", "--format=custom", "--file", dump, former.Source);
        await former.RunProgramAsync("pg_restore", "--dbname", _server.Source, dump);

        await AssertTransientAsync(store: _server, stale: former);
    }

    [Fact]
    public async Task A_transaction_on_a_standby_gets_a_transient_error()
    {
        await (await StoreKit.OpenAsync(StoreKit.SettingsOf(_server.ConnectionString) with { Cluster = "chirps" })).DisposeAsync();
        await using var standby = await _server.StartStandbyAsync(ServerPlace.OnLoopback());

        await AssertTransientAsync(store: _server, stale: standby);
    }

    [Fact]
    public async Task The_caveat_about_standbys_follows_the_setting()
    {
        await using var kit = await OpenAsync(_server.ConnectionString);

        await _server.SetAsync("synchronous_standby_names", "*");
        await MeshFixture.Eventually("the caveat ends", () => kit.Store.Database.Last!.Facts.Weakness is null);
        await _server.SetAsync("synchronous_standby_names", "");

        await MeshFixture.Eventually("it returns", () => kit.Store.Database.Last!.Facts.Weakness is not null);
    }

    [Fact]
    public async Task A_forbidden_function_causes_one_error_in_the_log_of_the_server()
    {
        await _server.ExecuteAsync("create role app login password 'app'; grant all on database postgres to app; revoke execute on function pg_walfile_name from public");
        using var name = new TcpProxy(IPEndPoint.Parse(_server.Host));
        await using var kit = await OpenAsync($"Host={name.EndPoint};Database=postgres;Username=app;Password=app");

        await MeshFixture.Eventually("it has looked for a successor several times", () => name.Accepted >= 6);

        Assert.Single(File.ReadLines(_server.LogFile), static line => line.Contains("permission denied for function pg_walfile_name", StringComparison.Ordinal));
    }

    private static async Task AssertTransientAsync(PostgresServer store, PostgresServer stale)
    {
        await using var hosts = new MeshHosts { Postgres = options => options.ConnectionString = store.ConnectionString };
        var mesh = (await hosts.StartAsync("a"))[0];
        await using var connection = await stale.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();

        var refusal = await Assert.ThrowsAsync<NpgsqlException>(() => mesh.PublishAsync(transaction, "orders", 1));

        Assert.True(refusal.IsTransient);
    }

    private static Task<StoreKit> OpenAsync(string connectionString)
        => StoreKit.OpenAsync(StoreKit.SettingsOf(connectionString) with { SuccessorInterval = TimeSpan.FromMilliseconds(100) });
}
