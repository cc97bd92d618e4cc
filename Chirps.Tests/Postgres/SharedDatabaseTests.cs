using System.Collections.Concurrent;
using System.Diagnostics;
using Chirps.Channels.Stores;
using Chirps.Hosting;
using Chirps.Iggy.Durable;
using Chirps.Node.Tracing;
using Chirps.Postgres;
using Chirps.Silo.Commands;
using Chirps.Testing;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Chirps.Tests.Postgres;

/// <summary>A node in a database that the application sets up, with its own role, tables and data source.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class SharedDatabaseTests(SharedServer shared) : IAsyncLifetime
{
    private static readonly CancellationToken _none = CancellationToken.None;

    /// <summary>The name of the role and of its database.</summary>
    private readonly string _name = SharedServer.NewName();
    private readonly MeshHosts _hosts = new();
    private readonly WarningLog _warnings = new();
    private PostgresServer _server = null!;

    private string ConnectionString => $"Host={_server.Host};Database={_name};Username={_name};Password=x";

    public async Task InitializeAsync()
    {
        _server = await shared.GetAsync();
        await _server.ExecuteAsync($"create role {_name} login password 'x'");
        await CreateDatabaseAsync();
        _hosts.Postgres = options => options.ConnectionString = ConnectionString;
    }

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.PostgresUnavailable)]
    public async Task A_lock_that_makes_one_session_after_the_other_time_out_is_a_problem_until_it_ends()
    {
        _hosts.Postgres += static options => options.ServerTimeout = TimeSpan.FromSeconds(2);
        var channels = (await _hosts.StartHostAsync("a")).Services.GetRequiredService<IDurableChannels>();
        await MeshFixture.Eventually("it is connected", () => channels.Status.IsConnected);
        await using var locking = await OpenAsync();

        await locking.ExecuteAsync("begin; lock table chirps.pending", _none);

        await MeshFixture.Eventually("the status names the cause", () => channels.Status.Problem?.Contains("Look for a lock", StringComparison.Ordinal) == true);
        await locking.ExecuteAsync("rollback", _none);
        await MeshFixture.Eventually("the problem has ended", () => channels.Status.Problem is null);
    }

    [Fact]
    [Expects(LogEvent.ChannelAcceptsNothing, LogEvent.DurableHeldUp, LogEvent.PartitionUnreadable)]
    public async Task A_lasting_lock_at_which_the_server_cancels_each_send_is_a_problem()
    {
        await _server.ExecuteAsync($"alter role {_name} set lock_timeout = '200ms'");
        var services = (await _hosts.StartHostAsync("a")).Services;
        var (mesh, channels) = (services.GetRequiredService<IMesh>(), services.GetRequiredService<IDurableChannels>());
        await MeshFixture.Eventually("it stores", async () => (await mesh.PublishAsync("orders", 1)).Outcome == SendOutcome.Persisted);
        await using var locking = await OpenAsync();
        await locking.ExecuteAsync("begin; lock table chirps.messages in share mode", _none);

        await mesh.PublishAsync("orders", 2);

        await MeshFixture.Eventually("the status names the cause", () => channels.Status.Problem?.Contains("lock timeout", StringComparison.Ordinal) == true);
        await locking.ExecuteAsync("rollback", _none);
    }

    [Fact]
    [Expects(LogEvent.NotTrimmed)]
    public async Task A_lock_at_which_the_server_cancels_the_removal_of_expired_rows_causes_a_warning()
    {
        await _server.ExecuteAsync($"alter role {_name} set lock_timeout = '200ms'");
        var channels = (await StartAsync()).GetRequiredService<IDurableChannels>();
        await MeshFixture.Eventually("it is connected", () => channels.Status.IsConnected);
        await using var locking = await OpenAsync();

        await locking.ExecuteAsync("begin; lock table chirps.handled", _none);

        await MeshFixture.Eventually("it warns", () => _warnings.Count(LogEvent.NotTrimmed) == 1);
        Assert.Contains(_warnings.Texts, static text => text.Contains("lock timeout", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("lock_timeout")]
    [InlineData("statement_timeout")]
    [Expects(LogEvent.ChannelAcceptsNothing)]
    public async Task A_delayed_message_is_stored_after_a_lock_that_has_outlasted_a_timeout_of_the_role(string timeout)
    {
        await _server.ExecuteAsync($"alter role {_name} set {timeout} = '1s'");
        var mesh = (await _hosts.StartAsync("a"))[0];
        var (dueAt, options) = (DateTimeOffset.UtcNow.AddHours(1), new SendOptions { Deadline = MeshFixture.WaitTimeout });
        await mesh.PublishAtAsync("orders", 1, dueAt, options);
        await using var locking = await OpenAsync();
        await locking.ExecuteAsync("begin; lock table chirps.messages in share mode", _none);

        var storing = mesh.PublishAtAsync("orders", 2, dueAt, options);
        var starts = new HashSet<DateTime>();
        await MeshFixture.Eventually("it has tried twice, or has failed", async () =>
        {
            starts.UnionWith(await _server.ScalarAsync<DateTime[]>($"select array(select query_start from pg_stat_activity where wait_event_type = 'Lock' and usename = '{_name}')"));
            return starts.Count > 1 || storing.IsCompleted;
        });
        await locking.ExecuteAsync("rollback", _none);

        await storing;
        Assert.Equal(2, await mesh.MakeDelayedDueAsync());
    }

    [Theory]
    [InlineData("create table orders ()", "orders")]
    [InlineData("create table messages (); create table orders (); create schema authorization current_user", "messages")]
    public async Task A_schema_with_the_name_of_the_role_is_not_created_if_it_would_hide_tables(string setup, string hidden)
    {
        await using var connection = await OpenAsync();
        await connection.ExecuteAsync(setup, _none);
        await using var kit = new StoreKit(StoreKit.SettingsOf(ConnectionString, _name));

        var failure = await Assert.ThrowsAsync<StoreException>(() => kit.Store.Database.FirstAsync(_none));
        var check = await RunningSilo.TypeAsync(_none, "postgres", "check", ConnectionString, "--schema", _name);

        Assert.Equal(ExitCode.Negative, check.Code);
        Assert.All([failure.Message, check.Output], text => Assert.Contains($"hide public.{hidden}", text, StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.SchemaComesFirst)]
    public async Task A_schema_with_the_name_of_the_role_causes_a_warning_if_it_hides_nothing()
    {
        _hosts.Postgres += options => options.Schema = _name;

        await StartAsync();

        await MeshFixture.Eventually("it warns", () => _warnings.Count(LogEvent.SchemaComesFirst) == 1);
        var check = await RunningSilo.TypeAsync(_none, "postgres", "check", ConnectionString, "--schema", _name);
        Assert.Equal(ExitCode.Ok, check.Code);
        Assert.Contains("search_path", check.Output, StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.RetentionDiffers)]
    public async Task A_retention_that_an_existing_channel_lacks_causes_a_warning_and_changes_nothing()
    {
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf(ConnectionString) with { Cluster = "chirps" });
        await kit.Store.EnsureAsync("invoices", new ChannelLayout(1, TimeSpan.FromDays(7)), _none);
        _hosts.Postgres += static options => options.Retention = TimeSpan.FromDays(7);

        await StartAsync();

        await MeshFixture.Eventually("it warns", () => _warnings.Count(LogEvent.RetentionDiffers) == 1);
        Assert.Matches(": orders\\. .*--retain", Assert.Single(_warnings.Texts, static text => text.Contains("--retain", StringComparison.Ordinal)));
        Assert.Null((await kit.Store.DescribeAsync("orders", ExactEnds.None, _none))!.Summary.Limit);
    }

    [Fact]
    public async Task A_test_node_creates_its_schema_again_in_a_database_that_was_dropped_and_created()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres();
        builder.WebHost.UseUrls("http://127.0.0.1:0").UseChirpsTestNode(options => options.Backends.Postgres.ConnectionString = ConnectionString);
        await using var app = builder.Build();
        await app.StartAsync();
        var (mesh, handled) = (app.Services.GetRequiredService<IMesh>(), new ConcurrentQueue<int>());
        await using var consumer = mesh.Consume<int>("orders", "billing", (number, _, _) =>
        {
            handled.Enqueue(number);
            return default;
        });
        await PublishAsync(mesh, 1);
        await MeshFixture.Eventually("the first one is handled", () => handled.Contains(1));

        await CreateDatabaseAsync();
        await PublishAsync(mesh, 2);

        await MeshFixture.Eventually("the second one is handled", () => handled.Contains(2));
    }

    [Fact]
    [Expects(LogEvent.PostgresUnavailable, LogEvent.PartitionUnreadable, LogEvent.DurableHeldUp)]
    public async Task Another_node_waits_for_the_schema_and_its_calls_say_that_it_is_missing()
    {
        var services = await StartAsync();
        var mesh = services.GetRequiredService<IMesh>();
        await PublishAsync(mesh, 1);

        await CreateDatabaseAsync();

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => PublishAsync(mesh, 2));
        Assert.Contains("the schema chirps has no tables of Chirps", refusal.Message, StringComparison.Ordinal);
        var channels = services.GetRequiredService<IDurableChannels>();
        await MeshFixture.Eventually("the status says so too", () => channels.Status.Problem?.Contains("has no tables of Chirps", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task A_publish_in_a_transaction_has_a_span_that_its_handler_continues()
    {
        var (mesh, spans) = ((await StartAsync()).GetRequiredService<IMesh>(), new ConcurrentQueue<Activity>());
        using var request = new Activity("request").Start();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source == MeshTracing.Source,
            Sample = (ref options) => options.Parent.TraceId == request.TraceId ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using var consumer = mesh.Consume<int>("orders", "billing", static (_, _, _) => default);

        var id = await PublishAsync(mesh, 1);

        var send = Assert.Single(spans, span => span.OperationName == "chirps.send" && span.ParentSpanId == request.SpanId);
        Assert.Equal(("orders", id.ToString()), (send.GetTagItem("messaging.destination.name"), send.GetTagItem("messaging.message.id")));
        await MeshFixture.Eventually("the handler continues it", () => spans.Any(span => span.ParentSpanId == send.SpanId));

        var prepared = mesh.Prepare("orders", 2);
        Assert.Single(spans, span => span.OperationName == "chirps.send" && Equals(span.GetTagItem("messaging.message.id"), prepared.Id.ToString()));
    }

    [Fact]
    public async Task A_data_source_whose_arrays_are_always_nullable_works()
    {
        await using var source = NpgsqlDataSource.Create($"{ConnectionString};Array Nullability Mode=Always");
        await using var kit = await StoreKit.OpenAsync(StoreKit.SettingsOf(ConnectionString) with { Hosts = [PostgresHost.Of(source)] });

        await kit.AppendAsync(0, 1);

        Assert.Equal(["0"], await kit.AllAsync());
    }

    [Fact]
    public async Task A_data_source_without_arrays_is_refused_with_the_call_that_it_lacks()
    {
        await using var source = new NpgsqlSlimDataSourceBuilder(ConnectionString).Build();
        await using var kit = new StoreKit(StoreKit.SettingsOf(ConnectionString) with { Hosts = [PostgresHost.Of(source)] });

        var failure = await Assert.ThrowsAsync<StoreException>(() => kit.Store.Database.FirstAsync(_none));

        Assert.Contains("EnableArrays()", failure.Message, StringComparison.Ordinal);
    }

    private async Task CreateDatabaseAsync()
    {
        await _server.ExecuteAsync($"drop database if exists {_name} with (force)");
        await _server.ExecuteAsync($"create database {_name} owner {_name}");
    }

    private async Task<IServiceProvider> StartAsync()
        => (await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_warnings)))).Services;

    private async Task<NpgsqlConnection> OpenAsync()
    {
        var connection = new NpgsqlConnection($"{ConnectionString};Pooling=false");
        await connection.OpenAsync();
        return connection;
    }

    private async Task<Guid> PublishAsync(IMesh mesh, int number)
    {
        await using var connection = await OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        var id = await mesh.PublishAsync(transaction, "orders", number);
        await transaction.CommitAsync();
        return id;
    }
}
