using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Text;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Runs a statement in a transaction of the application, but only if that is in the store of the node.</summary>
/// <param name="Connection">Its connection.</param>
/// <param name="Transaction">The transaction, if the application has named it.</param>
internal readonly record struct UserTransaction(NpgsqlConnection Connection, NpgsqlTransaction? Transaction)
{
    /// <summary>Stands for the clause with which a statement has an effect only in the database that the node uses.</summary>
    public const string IfOwnStore = "@ifOwnStore";

    /// <summary>Fails outside of a transaction, where the statement would commit by itself. Only a change of the table waits for this lock.</summary>
    private const string RequireTransaction = "lock table chirps.clusters in access share mode";

    private const string OfDatabase = "current_database()::text = $3";
    private const string HasCluster = "exists (select from chirps.clusters where name = $1 and created = $2)";

    private bool IsRepeated { get; init; }

    /// <summary>Whether the transaction is known to be in another server process than the node's session.</summary>
    private bool IsElsewhere { get; init; }

    private string Place => $"{Connection.Host}:{Connection.Port}/{Connection.Database}";

    public static UserTransaction Of(DbTransaction transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        if (transaction is not NpgsqlTransaction own)
        {
            throw new ArgumentException($"The transaction must be one of Npgsql, and is a {transaction.GetType().Name}.", nameof(transaction));
        }

        ThrowIfEnded(own);
        return new UserTransaction(own.Connection!, own);
    }

    public static UserTransaction Of(DbConnection connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return connection is NpgsqlConnection own
            ? new UserTransaction(own, null)
            : throw new ArgumentException($"The connection must be one of Npgsql, and is a {connection.GetType().Name}.", nameof(connection));
    }

    /// <summary>Throws unless the connection is in a transaction in the store of the node.</summary>
    public Task RequireAsync(PostgresLink link, CancellationToken cancellationToken) => RunAsync<bool>(link, $"select true {IfOwnStore}", [], cancellationToken);

    /// <summary>Runs a statement in which <c>$1</c> is the cluster and its own arguments begin with <c>$4</c>, and returns its first value.</summary>
    public async Task<T> RunAsync<T>(PostgresLink link, string sql, object[] arguments, CancellationToken cancellationToken)
    {
        var store = await link.KnownSessionAsync(cancellationToken).ConfigureAwait(false);

        // A call that is not awaited can get here after a rollback.
        ThrowIfEnded(Transaction);

        // The usual case has a short clause, because the server takes longer to plan the complete one than to run the statement.
        var isShort = !IsElsewhere && store.Facts.StartedAt != 0;
        var clause = isShort ? ClauseForProcess(store.Facts) : ClauseFor(store.Facts);
        var statement = new NpgsqlBatchCommand(store.Qualify(sql).Replace(IfOwnStore, link.Schema.Qualify(clause), StringComparison.Ordinal));
        object[] all = [Encoding.UTF8.GetBytes(link.Stream), store.Created, store.Facts.Database, .. arguments];
        Array.ForEach(all, argument => statement.Parameters.Add(new NpgsqlParameter { Value = argument }));
        using var batch = new NpgsqlBatch(Connection) { BatchCommands = { statement } };
        if (Transaction is null)
        {
            batch.BatchCommands.Insert(0, new NpgsqlBatchCommand(link.Schema.Qualify(RequireTransaction)));
        }

        // EF Core closes its connection between operations. Within a scope, Npgsql then returns the same one.
        var opens = Transaction is null && Connection.State == ConnectionState.Closed;
        await (opens ? Connection.OpenAsync(cancellationToken) : Task.CompletedTask).ConfigureAwait(false);
        try
        {
            if (await batch.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is T result)
            {
                return result;
            }

            // The statement has had no effect, so it can be repeated.
            if (isShort)
            {
                return await (this with { IsElsewhere = true }).RunAsync<T>(link, sql, arguments, cancellationToken).ConfigureAwait(false);
            }

            // The application may have reached a new server before this node.
            if (!IsRepeated && await link.IsReplacedAsync(store, cancellationToken).ConfigureAwait(false))
            {
                return await (this with { IsRepeated = true }).RunAsync<T>(link, sql, arguments, cancellationToken).ConfigureAwait(false);
            }

            // A retry should not get another connection to a former primary. This cannot reach a data source that Chirps was not given.
            NpgsqlConnection.ClearPool(Connection);
            store.Host.ClearPool();
            var hasCluster = link.Schema.Qualify($"select exists (select where {OfDatabase} and {HasCluster})");
            if (!await Connection.ScalarAsync<bool>(hasCluster, cancellationToken, all[..3]).ConfigureAwait(false))
            {
                throw OtherDatabase(store, null);
            }

            throw Transient($"The transaction is in {Place}, a former primary of this node's channels, which are in {store.Host.Address}.", null);
        }
        catch (PostgresException readOnly) when (readOnly.SqlState == PostgresErrorCodes.ReadOnlySqlTransaction)
        {
            NpgsqlConnection.ClearPool(Connection);
            throw Transient($"The transaction is read-only, or {Place} is a standby. This node's channels are in {store.Host.Address}.", readOnly);
        }
        catch (PostgresException missing) when (missing.SqlState is PostgresErrorCodes.UndefinedTable or PostgresErrorCodes.InvalidSchemaName)
        {
            throw Connection.Database == store.Facts.Database
                ? new InvalidOperationException($"The transaction is in {Place}, where {link.Schema.Missing}. This node uses {store.Host.Address}.", missing)
                : OtherDatabase(store, missing);
        }
        catch (PostgresException none) when (none.SqlState == PostgresErrorCodes.NoActiveSqlTransaction)
        {
            throw new InvalidOperationException(
                "The connection is in no transaction. Its TransactionScope may have timed out, lack async flow, or have begun after it was opened. "
                    + "Npgsql 11.0.0 also leaves the scope if a connection is closed before its first statement.",
                none);
        }
        finally
        {
            await (opens ? Connection.CloseAsync() : Task.CompletedTask).ConfigureAwait(false);
        }
    }

    /// <summary>The inner exception makes it transient, so that EF Core repeats the transaction.</summary>
    private static NpgsqlException Transient(string message, Exception? cause) => new(message, new IOException("The server is not the primary.", cause));

    /// <summary>The property throws after a commit or a rollback.</summary>
    private static void ThrowIfEnded(NpgsqlTransaction? transaction) => _ = transaction?.IsolationLevel;

    private static string ClauseForProcess(ServerFacts store)
        => string.Create(CultureInfo.InvariantCulture, $"where {OfDatabase} and pg_postmaster_start_time() = '{DateTime.UnixEpoch.AddTicks(store.StartedAt * TimeSpan.TicksPerMicrosecond):O}'");

    /// <summary>
    /// The store has the row of the cluster, but a snapshot from before the first start does not see that, so the same server process counts too. A former primary that still runs has the row,
    /// and is excluded by its timeline or its earlier start. A later server is accepted, so that transactions need not wait until the node has found it.
    /// Timelines and starts say nothing about a server of another system, such as the source of a dump.
    /// </summary>
    private static string ClauseFor(ServerFacts store)
    {
        var sameProcess = store.StartedAt != 0 ? string.Create(CultureInfo.InvariantCulture, $"{ServerFacts.StartedAtSql} = {store.StartedAt}") : "false";
        var timeline = store.Timeline != 0 ? ServerFacts.TimelineSql : "0";
        var startedAt = store.StartedAt != 0 ? ServerFacts.StartedAtSql : "0";
        var isCurrent = string.Create(CultureInfo.InvariantCulture, $"({timeline}, {startedAt}) >= ({store.Timeline}, {store.StartedAt})");
        var andSameSystem = store.System != 0 ? string.Create(CultureInfo.InvariantCulture, $" and ({ServerFacts.SystemSql}) = {store.System}") : "";
        return $"where {OfDatabase} and ({sameProcess} or ({HasCluster}{andSameSystem})) and {isCurrent}";
    }

    private InvalidOperationException OtherDatabase(Session store, Exception? cause)
        => new($"The transaction is in {Place}, which is not the database of this node's channels, {store.Host.Address}.", cause);
}
