using System.Runtime.CompilerServices;
using Chirps.Channels.Stores;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Checks whether nodes can use a database. It changes nothing.</summary>
internal static class PostgresCheck
{
    private const string Create = "Let an owner run the SQL of: chirps postgres schema --role ROLE";

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    public static async IAsyncEnumerable<CheckResult> RunAsync(PostgresHost[] hosts, PostgresSchema schema, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ServerConnection? primary = null;
        yield return await TryAsync("primary", async () =>
        {
            primary = await PrimarySearch.RunAsync(hosts, null, _timeout, cancellationToken).ConfigureAwait(false);
            return new CheckResult("primary", CheckOutcome.Ok, $"PostgreSQL {primary.Facts.Version} at {primary.Host.Address}");
        }).ConfigureAwait(false);
        if (primary is not var (_, connection, facts))
        {
            yield break;
        }

        await using var closed = connection.ConfigureAwait(false);
        yield return await TryAsync("schema", () => CheckSchemaAsync(connection, schema, cancellationToken)).ConfigureAwait(false);
        yield return facts.SyncsToDisk
            ? new CheckResult("durability", CheckOutcome.Ok, "fsync is on")
            : new CheckResult("durability", CheckOutcome.Warning, "fsync is off, so a power failure can lose or damage everything", "Set fsync = on");
        yield return await TryAsync("standbys", () => CheckStandbysAsync(connection, facts, cancellationToken)).ConfigureAwait(false);
        yield return await TryAsync("connections", async () => new CheckResult("connections", CheckOutcome.Ok, await connection.ScalarAsync<string>(
            "select format('%s of %s are in use. A node needs 2 to 8', (select count(*) from pg_stat_activity where datname is not null), current_setting('max_connections'))",
            cancellationToken).ConfigureAwait(false))).ConfigureAwait(false);
    }

    private static async Task<CheckResult> TryAsync(string check, Func<Task<CheckResult>> run)
    {
        try
        {
            return await run().ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is StoreException or NpgsqlException)
        {
            var isForbidden = failure is PostgresException { SqlState: PostgresErrorCodes.InsufficientPrivilege };
            return new CheckResult(check, CheckOutcome.Failed, PostgresErrors.Describe(failure), isForbidden ? "Run the grants at the end of: chirps postgres schema --role ROLE" : null);
        }
    }

    private static async Task<CheckResult> CheckSchemaAsync(NpgsqlConnection connection, PostgresSchema schema, CancellationToken cancellationToken)
    {
        var problem = await schema.FindProblemAsync(connection, cancellationToken).ConfigureAwait(false);
        var comesFirst = await schema.ComesFirstAsync(connection, cancellationToken).ConfigureAwait(false);
        if (problem is { IsMissing: true })
        {
            var mayCreate = await connection.ScalarAsync<bool>(
                "select coalesce((select has_schema_privilege(oid, 'create') from pg_namespace where nspname::text = $1), has_database_privilege(current_database(), 'create'))",
                cancellationToken,
                schema.Name).ConfigureAwait(false);
            return mayCreate
                ? Usable($"the first node creates the tables in {schema.Name}")
                : new CheckResult("schema", CheckOutcome.Failed, $"{problem.Text}, and the role may not create them", Create);
        }

        if (problem is not null)
        {
            return new CheckResult("schema", CheckOutcome.Failed, problem.Text);
        }

        var missing = await connection.ScalarAsync<string?>(
            """
            select string_agg(distinct name, ', ') from (
              select c.relname::text as name from pg_class c join pg_namespace n on n.oid = c.relnamespace, unnest(array['select', 'insert', 'update', 'delete']) privilege
              where n.nspname::text = $1 and (c.relkind = 'r' or (c.relkind = 'v' and privilege = 'select')) and not has_table_privilege(c.oid, privilege)
              union all
              select p.proname::text from pg_proc p join pg_namespace n on n.oid = p.pronamespace where n.nspname::text = $1 and not has_function_privilege(p.oid, 'execute')) forbidden
            """,
            cancellationToken,
            schema.Name).ConfigureAwait(false);
        return missing is null
            ? Usable($"{schema.Name} is complete, and the role has all rights that nodes need")
            : new CheckResult("schema", CheckOutcome.Failed, $"the role lacks rights on {missing}", "Run the grants at the end of: chirps postgres schema --role ROLE");

        CheckResult Usable(string text)
            => comesFirst ? new CheckResult("schema", CheckOutcome.Warning, schema.FirstInPath, PostgresSchema.Rename) : new CheckResult("schema", CheckOutcome.Ok, text);
    }

    private static async Task<CheckResult> CheckStandbysAsync(NpgsqlConnection connection, ServerFacts facts, CancellationToken cancellationToken)
    {
        if (!facts.HasSynchronousStandby)
        {
            const string remedy = "Set synchronous_standby_names, unless the service replicates its disk";
            return new CheckResult("standbys", CheckOutcome.Warning, "none is synchronous, so a failover can lose confirmed messages", remedy);
        }

        // Every role sees the rows of this view, but not their columns.
        var connected = await connection.ScalarAsync<long>("select count(*) from pg_stat_replication", cancellationToken).ConfigureAwait(false);
        return connected > 0
            ? new CheckResult("standbys", CheckOutcome.Ok, $"commits wait for a standby. Connected: {connected}")
            : new CheckResult("standbys", CheckOutcome.Failed, "commits wait for a standby, and none is connected", "Start a standby");
    }
}
