using Npgsql;

namespace Chirps.Postgres;

/// <summary>Drops the schema of a test's node. It has its own connections, because those of the node would create the schema again.</summary>
/// <param name="connectionString">The database.</param>
/// <param name="name">A generated name, which needs no quotes.</param>
internal sealed class TemporarySchema(string connectionString, string name) : IAsyncDisposable
{
    private const int AttemptsMax = 3;

    public async ValueTask DisposeAsync()
    {
        foreach (var host in PostgresHost.AllOf(connectionString))
        {
            await using (host.Source.ConfigureAwait(false))
            {
                await DropAsync(host.Source).ConfigureAwait(false);
            }
        }
    }

    private async Task DropAsync(NpgsqlDataSource source)
    {
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            try
            {
                using var drop = source.CreateCommand($"set local lock_timeout = '5s'; drop schema if exists {name} cascade");
                await drop.ExecuteNonQueryAsync().ConfigureAwait(false);
                return;
            }
            catch (PostgresException failure) when (failure.SqlState == PostgresErrorCodes.DeadlockDetected)
            {
                // A last statement of the node was still running.
            }
            catch (NpgsqlException)
            {
                return; // a standby, or the test has already removed its database
            }
        }
    }
}
