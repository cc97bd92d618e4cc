using Chirps.Tests.Postgres;

namespace Chirps.Tests.EntityFrameworkCore;

/// <summary>One server for all tests. It starts when the first one needs it.</summary>
public sealed class ShopServer : IAsyncLifetime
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

    internal Task<PostgresServer> GetAsync() => _server.Value;
}

[CollectionDefinition(ShopServer.Collection)]
public sealed class ShopServerUsers : ICollectionFixture<ShopServer>;
