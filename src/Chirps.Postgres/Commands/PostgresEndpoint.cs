using System.Text;
using Chirps.Channels.Copying;
using Chirps.Channels.Stores;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Postgres;

/// <summary>A database as the source or the target of a copy.</summary>
internal sealed class PostgresEndpoint(PostgresStore store) : ICopyEndpoint
{
    /// <summary>Connects. A target gets its schema, and a source moves its pending messages into their channels, so that they are copied too.</summary>
    /// <exception cref="FormatException">The URL is not valid.</exception>
    /// <exception cref="StoreException">The database cannot be used.</exception>
    public static async Task<PostgresEndpoint> OpenAsync(string url, string schema, string cluster, bool isSource, CancellationToken cancellationToken)
    {
        var settings = new DatabaseSettings(PostgresHost.AllOf(url), new PostgresSchema(schema), cluster) { CreatesSchema = !isSource, Timeout = TimeSpan.FromSeconds(30) };
        var store = new PostgresStore(new Database(settings, NullLogger.Instance));
        try
        {
            await store.Database.FirstAsync(cancellationToken).ConfigureAwait(false);
            for (var mayHaveMore = isSource; mayHaveMore;)
            {
                mayHaveMore = await store.MovePendingAsync(cancellationToken).ConfigureAwait(false);
            }

            return new PostgresEndpoint(store);
        }
        catch
        {
            await store.Database.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public IChannelStore StoreOf(string stream) => stream == store.Database.Settings.Cluster ? store : throw new ArgumentException("It was opened for another cluster.", nameof(stream));

    public async Task<ulong?> CreatedAtAsync(string stream, CancellationToken cancellationToken)
    {
        var find = new Statement("select created from chirps.clusters where name = $1 and exists (select from chirps.channels where cluster = $1)", Encoding.UTF8.GetBytes(stream));
        return await store.Database.RunAsync(find, Rows.ValueAsync<long>, default, cancellationToken).ConfigureAwait(false) is > 0 and var created ? (ulong)created : null;
    }

    public ValueTask DisposeAsync() => store.Database.DisposeAsync();
}
