using System.Collections.Concurrent;
using Chirps.EntityFrameworkCore;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Postgres;
using Chirps.Testing;
using Chirps.Tests.Postgres;
using Chirps.Tests.Quic;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Chirps.Tests.EntityFrameworkCore;

/// <summary>An application with its own database, which records the messages of the channel <see cref="Placed"/>.</summary>
internal sealed class Shop(ShopServer shared) : IAsyncDisposable
{
    public const string Placed = "placed";

    /// <summary>Keeps the messages of a test in order.</summary>
    public static readonly SendOptions InOrder = new(OrderingKey: "shop");

    private readonly string _name = $"t{Guid.NewGuid():N}";
    private readonly WarningWatch _warnings = new();
    private readonly ConcurrentQueue<MeshMessage<string>> _placed = new();
    private PostgresServer _server = null!;
    private WebApplication? _app;

    public Commits Commits { get; } = new();

    public bool Retries { get; set; }

    public bool IsPooled { get; set; }

    public IServiceProvider Services => _app!.Services;

    public IMesh Mesh => Services.GetRequiredService<IMesh>();

    public IEnumerable<MeshMessage<string>> Received => _placed.DistinctBy(static message => (message.Partition, message.Offset));

    private string ConnectionString => $"{_server.ConnectionString};Database={_name}";

    public static void UseLongTimeouts(MeshOptions options)
    {
        options.Backends.Postgres.SendTimeout = Expect.WaitTimeout;
        options.Backends.Postgres.ServerTimeout = Expect.WaitTimeout;
        options.Backends.Postgres.ClaimTimeout = Expect.WaitTimeout;
    }

    public async Task StartAsync(Action<IServiceCollection>? add = null)
    {
        _server = await shared.GetAsync();
        await _server.ExecuteAsync($"create database {_name}");
        await ExecuteAsync(ShopDb.Tables);

        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0").UseChirpsTestNode(ConnectionString, UseLongTimeouts);
        builder.Logging.AddProvider(_warnings).AddFilter("Microsoft.EntityFrameworkCore", LogLevel.None);
        builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres().AddSingleton(_placed).AddConsumer<string, Recorder>(Placed, "test");
        _ = IsPooled ? builder.Services.AddDbContextPool<ShopDb>(Configure) : builder.Services.AddDbContext<ShopDb>(Configure);
        add?.Invoke(builder.Services);
        _app = builder.Build();
        await _app.StartAsync();
    }

    /// <summary>Runs an action with the context of a new scope.</summary>
    public async Task UseAsync(Func<ShopDb, Task> use)
    {
        await using var scope = Services.CreateAsyncScope();
        await use(scope.ServiceProvider.GetRequiredService<ShopDb>());
    }

    /// <summary>Runs SQL in a separate session.</summary>
    /// <returns>Its first value.</returns>
    public async Task<object?> ExecuteAsync(string sql)
    {
        await using var connection = await _server.OpenAsync(_name);
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }

    /// <summary>Waits for all messages, and compares what is committed.</summary>
    public async Task AssertAsync(string[] orders, string[] messages)
    {
        await Services.WaitUntilIdleAsync(Expect.WaitTimeout);
        Assert.Equal(orders, await ExecuteAsync("""select array(select "Item" from "Orders" order by "Item")""") as string[]);
        Assert.Equal(messages, Received.Select(static message => message.Value));
    }

    public async ValueTask DisposeAsync()
    {
        _warnings.BeginTeardown();
        if (_app is not null)
        {
            await _app.DisposeAsync();
            NpgsqlConnection.ClearAllPools();
        }
    }

    private void Configure(IServiceProvider services, DbContextOptionsBuilder db)
        => db.UseNpgsql(ConnectionString, npgsql => _ = Retries ? npgsql.EnableRetryOnFailure() : npgsql).UseChirps(services).AddInterceptors(Commits);

    private sealed class Recorder(ConcurrentQueue<MeshMessage<string>> placed) : IMeshHandler<string>
    {
        public ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken)
        {
            placed.Enqueue(message);
            return default;
        }
    }
}
