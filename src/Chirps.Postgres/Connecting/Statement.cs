using System.Diagnostics.CodeAnalysis;
using Chirps.Iggy.Backend;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>One SQL statement, which runs as its own transaction in one round trip.</summary>
/// <param name="Sql">Its text, which names the schema <c>chirps</c>.</param>
/// <param name="Arguments">The values of <c>$1</c> and following. The statement owns them, because it can outlive its caller's wait.</param>
internal sealed record Statement(string Sql, params object[] Arguments)
{
    public bool IsWrite { get; init; }

    /// <summary>Whether it runs often, and takes longer to plan than to run. It is prepared if its connection keeps statements.</summary>
    public bool KeepsPlan { get; init; }

    public string? Channel { get; init; }

    /// <summary>Set if it carries messages.</summary>
    public Transfer? Transfer { get; init; }

    /// <summary>Whether it concerns the claims of groups, which must not wait behind other statements.</summary>
    public bool IsClaim => Channel == DurableChannels.GroupLog;

    /// <summary>Runs the statement up to the end of its commit.</summary>
    /// <param name="server">An open connection.</param>
    /// <param name="sql">The text for the actual schema.</param>
    /// <param name="read">Reads the rows.</param>
    /// <param name="cancellationToken">Cancels it at the server.</param>
    /// <exception cref="TimeoutException">The server has committed it, but perhaps no standby has it.</exception>
    [SuppressMessage("Security", "CA2100", Justification = "The SQL contains only constants and the checked name of the schema.")]
    public async Task<T> RunAsync<T>(ServerConnection server, string sql, Func<NpgsqlDataReader, Task<T>> read, CancellationToken cancellationToken)
    {
        var (connection, prepares, setsIsolation) = (server.Connection, KeepsPlan && server.KeepsStatements, !server.Facts.IsReadCommitted);
        var command = new NpgsqlBatchCommand(sql);
        Array.ForEach(Arguments, argument => command.Parameters.Add(new NpgsqlParameter { Value = argument }));
        using var batch = new NpgsqlBatch(connection) { Timeout = 0, BatchCommands = { command } };
        if (prepares)
        {
            batch.BatchCommands.Insert(0, new NpgsqlBatchCommand(PlannerSettings.UntilCommit));
        }

        if (setsIsolation)
        {
            batch.BatchCommands.Insert(0, new NpgsqlBatchCommand("begin isolation level read committed"));
            batch.BatchCommands.Add(new NpgsqlBatchCommand("commit"));
        }

        // A commit whose wait for a standby is canceled reports success. The only sign is a warning, whose text is in the language of the server.
        string? warning = null;
        connection.Notice += Note;
        try
        {
            // Only the first call on a connection asks the server.
            await (prepares ? batch.PrepareAsync(cancellationToken) : Task.CompletedTask).ConfigureAwait(false);
            T result;
            var reader = await batch.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
            await using (reader.ConfigureAwait(false))
            {
                // The callback has no token, so this one must reach the server in another way.
                using var canceling = cancellationToken.Register(batch.Cancel);
                await (prepares ? reader.NextResultAsync(cancellationToken) : Task.CompletedTask).ConfigureAwait(false);
                result = await read(reader).ConfigureAwait(false);
                await reader.NextResultAsync(cancellationToken).ConfigureAwait(false);
            }

            return IsWrite && warning is not null ? throw new TimeoutException($"the commit ended with a warning: {warning}") : result;
        }
        catch (PostgresException refusal) when (setsIsolation && !PostgresErrors.EndsSession(refusal))
        {
            await connection.ExecuteAsync("rollback", cancellationToken).ConfigureAwait(false);
            throw;
        }
        finally
        {
            connection.Notice -= Note;
        }

        void Note(object sender, NpgsqlNoticeEventArgs notice) => warning ??= MayConcernCommit(notice.Notice) ? notice.Notice.MessageText : null;
    }

    /// <summary>Other warnings, such as those before a wraparound, can come with every commit.</summary>
    private static bool MayConcernCommit(PostgresNotice notice) => notice.InvariantSeverity == "WARNING" && notice.Routine?.Contains("SyncRep", StringComparison.Ordinal) != false;
}

/// <summary>Ways to read the result of a <see cref="Statement"/>.</summary>
internal static class Rows
{
    public static Task<bool> NoneAsync(NpgsqlDataReader reader) => reader.ReadAsync();

    /// <returns>The first value; the default value if there is no row.</returns>
    public static async Task<T> ValueAsync<T>(NpgsqlDataReader reader) => await reader.ReadAsync().ConfigureAwait(false) ? reader.GetFieldValue<T>(0) : default!;

    public static Func<NpgsqlDataReader, Task<List<T>>> Each<T>(Func<NpgsqlDataReader, T> read) => async reader =>
    {
        var rows = new List<T>();
        while (await reader.ReadAsync().ConfigureAwait(false))
        {
            rows.Add(read(reader));
        }

        return rows;
    };
}
