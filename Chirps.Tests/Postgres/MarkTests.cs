using System.Collections.Concurrent;
using Chirps.Postgres;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Chirps.Tests.Postgres;

/// <summary>A message that its handler has marked counts as handled only if the mark was committed.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class MarkTests(SharedServer shared) : IAsyncLifetime
{
    private static readonly CancellationToken _none = CancellationToken.None;

    private readonly MeshHosts _hosts = new();
    private readonly string _schema = SharedServer.NewName();
    private readonly ConcurrentQueue<int> _handled = new();
    private PostgresServer _server = null!;
    private NpgsqlConnection _first = null!;

    public async Task InitializeAsync()
    {
        _server = await shared.GetAsync();
        _first = await _server.OpenAsync();
        _hosts.Postgres = options => (options.ConnectionString, options.Schema) = (_server.ConnectionString, _schema);
    }

    public async Task DisposeAsync()
    {
        await _first.DisposeAsync();
        await _hosts.DisposeAsync();
    }

    [Theory]
    [InlineData("rollback", null)]
    [InlineData("select", "rollback")] // left open, as the server also sees one whose connection is lost
    [InlineData("prepare transaction 'billing'", "rollback prepared 'billing'")]
    [InlineData("rollback to before_mark; commit", null)]
    [Expects(LogEvent.ConsumerFailed)]
    public Task A_handler_that_returns_without_a_commit_of_its_mark_gets_the_message_again(string end, string? later)
        => AssertRepeatedAsync(_ => _first.ExecuteAsync(end, _none), later);

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public Task A_commit_after_a_caught_error_does_not_count() => AssertRepeatedAsync(async _ =>
    {
        await Assert.ThrowsAsync<PostgresException>(() => _first.ExecuteAsync("select 1 / 0", _none));
        await _first.ExecuteAsync("commit", _none);
    });

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public Task A_second_call_that_finds_the_uncommitted_mark_does_not_end_the_check() => AssertRepeatedAsync(async message =>
    {
        await message.TryMarkHandledAsync(_first);
        await _first.ExecuteAsync("rollback", _none);
    });

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_retry_that_finds_the_mark_in_the_same_open_transaction_does_not_count()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await _first.ExecuteAsync("begin", _none);
        await using var consumer = mesh.Consume<int>("orders", "billing", async (number, message, stop) =>
        {
            await message.TryMarkHandledAsync(_first, stop);
            await _first.ExecuteAsync(_handled.Count < 2 ? "select" : "commit; begin", stop);
            _handled.Enqueue(number);
        });

        await mesh.PublishAsync("orders", 1, new SendOptions(OrderingKey: "k"));
        await mesh.PublishAsync("orders", 2, new SendOptions(OrderingKey: "k"));

        await MeshFixture.Eventually("the second one is handled", () => _handled.Contains(2));
        Assert.Equal([1, 1, 1, 2], _handled);
    }

    [Theory]
    [InlineData("pg_terminate_backend")]
    [InlineData("pg_cancel_backend")]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task An_interrupted_check_is_repeated(string interrupt)
    {
        _hosts.Postgres += static options => options.ServerTimeout = MeshFixture.WaitTimeout;
        await using var locking = await _server.OpenAsync();
        var repeated = AssertRepeatedAsync(async _ =>
        {
            await _first.ExecuteAsync("rollback", _none);
            await locking.ExecuteAsync($"begin; lock table {_schema}.handled", _none);
        });

        await _server.UntilAsync($"select count({interrupt}(pid)) > 0 from pg_stat_activity where wait_event_type = 'Lock' and query like '%.handled where%'");
        await locking.ExecuteAsync("rollback", _none);

        await repeated;
    }

    [Fact]
    [Expects(LogEvent.MarkNotChecked)]
    public async Task A_node_that_may_not_check_marks_continues_and_warns()
    {
        var (role, schema, warnings) = (SharedServer.NewName(), new PostgresSchema(_schema), new WarningLog());
        await _server.ExecuteAsync($"{schema.Script} create role {role} login password 'x'; {schema.GrantsTo(role)} revoke select on {_schema}.handled from {role}");
        await _server.ExecuteAsync($"alter function {_schema}.trim_handled security definer");
        _hosts.Postgres += options => options.ConnectionString += $";Username={role};Password=x";
        var host = await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(warnings)));

        await HandleTwoAsync(host.Services.GetRequiredService<IMesh>(), _ => _first.ExecuteAsync("commit", _none));

        Assert.Equal([1, 2], _handled);
        Assert.NotEqual(0, warnings.Count(LogEvent.MarkNotChecked));
    }

    private async Task AssertRepeatedAsync(Func<MeshMessage<int>, Task> end, string? later = null)
    {
        await HandleTwoAsync((await _hosts.StartAsync("a"))[0], end, later);

        Assert.Equal([1, 1, 2], _handled);
    }

    /// <param name="mesh">The node.</param>
    /// <param name="end">What the first call of the handler does after its mark. Later calls commit theirs.</param>
    /// <param name="later">The SQL with which the second call ends the transaction of the first one.</param>
    private async Task HandleTwoAsync(IMesh mesh, Func<MeshMessage<int>, Task> end, string? later = null)
    {
        await using var consumer = mesh.Consume<int>("orders", "billing", async (number, message, stop) =>
        {
            if (_handled.IsEmpty)
            {
                await _first.ExecuteAsync("begin; savepoint before_mark", stop);
                await message.TryMarkHandledAsync(_first, stop);
                await end(message);
            }
            else
            {
                await (_handled.Count == 1 && later is not null ? _first.ExecuteAsync(later, stop) : Task.CompletedTask);
                await using var connection = await _server.OpenAsync();
                await using var transaction = await connection.BeginTransactionAsync(stop);
                await message.TryMarkHandledAsync(transaction, stop);
                await transaction.CommitAsync(stop);
            }

            _handled.Enqueue(number);
        });

        await mesh.PublishAsync("orders", 1, new SendOptions(OrderingKey: "k"));
        await mesh.PublishAsync("orders", 2, new SendOptions(OrderingKey: "k"));
        await MeshFixture.Eventually("the second one is handled", () => _handled.Contains(2));
    }
}
