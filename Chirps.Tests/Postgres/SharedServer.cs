using System.Text;
using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Node;
using Chirps.Postgres;
using Chirps.Tests.Iggy.Embedded;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Postgres;

/// <summary>One server for the tests that do not disturb it. It starts when the first one needs it. Each test has its own schema.</summary>
public sealed class SharedServer : IAsyncLifetime
{
    public const string Collection = "PostgreSQL";

    private readonly Lazy<Task<PostgresServer>> _server = new(PostgresServer.StartAsync);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_server.IsValueCreated && _server.Value.IsCompletedSuccessfully)
        {
            await (await _server.Value).DisposeAsync();
        }
    }

    internal static string NewName() => $"t{Guid.NewGuid():N}";

    internal Task<PostgresServer> GetAsync() => _server.Value;

    /// <summary>Returns what makes nodes use a new schema.</summary>
    internal async Task<Action<PostgresOptions>> NewStoreAsync()
    {
        var settings = ((await GetAsync()).ConnectionString, NewName());
        return options => (options.ConnectionString, options.Schema) = settings;
    }
}

[CollectionDefinition(SharedServer.Collection)]
public sealed class SharedServerUsers : ICollectionFixture<SharedServer>;

/// <summary>A store without a node.</summary>
internal sealed class StoreKit(DatabaseSettings settings) : IAsyncDisposable
{
    public const string Channel = "orders";

    public PostgresStore Store { get; } = new(new Database(settings, NullLogger.Instance));

    public static DatabaseSettings SettingsOf(string connectionString, string schema = "chirps") => new(PostgresHost.AllOf(connectionString), new PostgresSchema(schema), "shop");

    /// <summary>Connects, and creates the channel with one partition.</summary>
    public static async Task<StoreKit> OpenAsync(DatabaseSettings settings)
    {
        var kit = new StoreKit(settings);
        await kit.Store.EnsureAsync(Channel, new ChannelLayout(1, TimeSpan.Zero), CancellationToken.None);
        return kit;
    }

    /// <summary>Appends each number in its own commit.</summary>
    public async Task AppendAsync(int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
        {
            await Store.AppendAsync(Channel, 0, new[] { ServerKit.Message(number) }, default, CancellationToken.None);
        }
    }

    /// <summary>Reads as a reader does: after a check, if the connection has changed.</summary>
    public async Task<PartitionAnswer> ReadAsync(ReadHistory history, ulong from, int count = 1000)
        => !history.IsCheckedOn(Store.Connection) && await Store.CheckAsync(history, CancellationToken.None) is { } first
            ? PartitionAnswer.Restart(first)
            : await Store.ReadAsync(history, from, count, null, CancellationToken.None);

    public async Task<List<string>> AllAsync() => TextsOf(await Store.FindAsync(Channel, 0, Seek.Oldest, 1000, CancellationToken.None));

    public ValueTask DisposeAsync() => Store.Database.DisposeAsync();

    private static List<string> TextsOf(PolledMessages messages)
    {
        using var disposed = messages;
        var texts = new List<string>();
        foreach (var message in messages)
        {
            texts.Add(Encoding.UTF8.GetString(message.Payload));
        }

        return texts;
    }
}
