using System.Text.RegularExpressions;
using Chirps.Channels.Stores;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>The tables and functions of Chirps in a database. A later version only adds to them, so that nodes of the previous release keep working.</summary>
/// <param name="name">A name that <see cref="Chirps.Node.PostgresOptions.IsSchemaName"/> accepts.</param>
internal sealed partial class PostgresSchema(string name)
{
    /// <summary>The version that this release creates and needs.</summary>
    public const int Version = 1;

    /// <summary>
    /// An expression that fails, and so ends the session, until <c>pg_restore</c> has loaded the channels and added their key.
    /// A node can miss the instant without tables, and a channel that it created then would make the restore fail.
    /// </summary>
    public const string RequireRestored = "'chirps.channels_cluster_name_key'::regclass::oid";

    public const string Rename = "Choose another name in Backends:Postgres:Schema, or remove \"$user\" from the search_path of the role";

    /// <summary>The number of primary and unique keys. <c>pg_restore</c> adds those of a table after it has loaded its rows.</summary>
    private const int Keys = 11;

    private const string Tables = "'version', 'clusters', 'channels', 'partitions', 'messages', 'progress', 'readers', 'pending', 'handled'";

    /// <summary>The key of the advisory lock for creating a schema: "chirps" in ASCII.</summary>
    private const long LockKey = 0x636869727073;

    private readonly string _quoted = $"\"{name}\"";

    public string Name => name;

    /// <summary>Describes a schema that a running node has lost.</summary>
    public string Missing => $"the schema {name} has no tables of Chirps. Restore them, or create them with the SQL of 'chirps postgres schema'";

    /// <summary>Describes the risk of a schema for which <see cref="ComesFirstAsync"/> holds.</summary>
    public string FirstInPath => $"the schema {name} has the name of the role, so it comes first in the search_path, and gets the tables that the application creates without a schema";

    /// <summary>The statements that create the schema. Run them in one transaction.</summary>
    public string Script
    {
        get
        {
            using var file = new StreamReader(typeof(PostgresSchema).Assembly.GetManifestResourceStream($"{Version}.sql")!);

            // "create schema if not exists" needs the right to create one even if it exists.
            var schema = $"do $$ begin\n  if not exists (select from pg_namespace where nspname = '{name}') then\n    create schema {_quoted};\n  end if;\nend $$;\n\n";
            return schema + Qualify(file.ReadToEnd()).Replace("@indexes", PlannerSettings.OfFunction, StringComparison.Ordinal);
        }
    }

    /// <summary>Returns the statements that let a role use the schema.</summary>
    public string GrantsTo(string role)
    {
        var quoted = $"\"{role.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
        return $"""
            grant usage on schema {_quoted} to {quoted};
            grant select, insert, update, delete on all tables in schema {_quoted} to {quoted};
            grant select on all sequences in schema {_quoted} to {quoted};
            grant execute on all functions in schema {_quoted} to {quoted};

            """;
    }

    /// <summary>Makes SQL that names the schema <c>chirps</c> name this one.</summary>
    public string Qualify(string sql) => Prefix().Replace(sql, _quoted + ".");

    /// <summary>Returns why the schema cannot be used; <see langword="null"/> if it can.</summary>
    public async Task<SchemaProblem?> FindProblemAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        var (exists, keys) = await DescribeAsync(connection, cancellationToken).ConfigureAwait(false);
        if (!exists && await FindHiddenAsync(connection, cancellationToken).ConfigureAwait(false) is { } hidden)
        {
            return new SchemaProblem(false, $"the schema {name} has the name of the role, so it would come first in the search_path, and hide {hidden}. {Rename}");
        }

        if (!exists || keys < Keys)
        {
            return new SchemaProblem(!exists, exists ? $"the schema {name} is incomplete, as during pg_restore" : $"the schema {name} has no tables of Chirps");
        }

        var oldest = await connection.ScalarAsync<int>(Qualify("select coalesce(max(oldest), 1) from chirps.version"), cancellationToken).ConfigureAwait(false);
        return oldest > Version ? new SchemaProblem(false, $"the schema {name} needs a release of Chirps that knows its version {oldest}, and this one knows {Version}") : null;
    }

    /// <summary>Returns whether the schema has the name of the role, which puts it first in the default <c>search_path</c>.</summary>
    public Task<bool> ComesFirstAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
        => connection.ScalarAsync<bool>("select current_user::text = $1 and starts_with(current_setting('search_path'), $2)", cancellationToken, name, "\"$user\"");

    /// <summary>Checks the schema, and creates it if it is missing. Many nodes can do that at once.</summary>
    /// <param name="connection">A connection to the primary. Close it after a failure.</param>
    /// <param name="mayCreate">Whether a missing schema is created.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="StoreException">The schema cannot be used.</exception>
    public async Task PrepareAsync(NpgsqlConnection connection, bool mayCreate, CancellationToken cancellationToken)
    {
        var problem = await FindProblemAsync(connection, cancellationToken).ConfigureAwait(false);
        if (problem is { IsMissing: true } && mayCreate)
        {
            await CreateAsync(connection, cancellationToken).ConfigureAwait(false);
        }
        else if (problem is not null)
        {
            throw new StoreException(StoreFault.NotConnected, problem.IsMissing ? Missing : problem.Text);
        }
    }

    [GeneratedRegex(@"\bchirps\.(?=[a-z])")]
    private static partial Regex Prefix();

    private async Task<(bool Exists, long Keys)> DescribeAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        // to_regclass could answer from a cache that is older than the wait for the lock.
        var counts = await connection.ScalarAsync<long[]>(
            $"""
            select array[
              (select count(*) from pg_class c join pg_namespace n on n.oid = c.relnamespace where n.nspname = '{name}' and c.relname in ('version', 'partitions', 'handled')),
              (select count(*) from pg_constraint k join pg_class c on c.oid = k.conrelid join pg_namespace n on n.oid = c.relnamespace where n.nspname = '{name}' and k.contype in ('p', 'u')
                and c.relname in ({Tables}))]
            """,
            cancellationToken).ConfigureAwait(false);
        return (counts[0] > 0, counts[1]);
    }

    /// <summary>A new schema can hide any table, because the next migration creates it there again. In an existing one, only the tables of Chirps are new.</summary>
    private async Task<string?> FindHiddenAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        var find = $"""
            select min(n.nspname || '.' || c.relname) from pg_class c join pg_namespace n on n.oid = c.relnamespace
            where c.relkind in ('r', 'p') and n.nspname = any (current_schemas(false)) and n.nspname not in ('{name}', 'pg_catalog')
              and (c.relname in ({Tables}) or current_schema() <> '{name}')
              and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')
            """;
        var comesFirst = await ComesFirstAsync(connection, cancellationToken).ConfigureAwait(false);
        return comesFirst ? await connection.ScalarAsync<string?>(find, cancellationToken).ConfigureAwait(false) : null;
    }

    private async Task CreateAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        await connection.ExecuteAsync($"begin isolation level read committed; set local lock_timeout = '10s'; select pg_advisory_xact_lock({LockKey})", cancellationToken).ConfigureAwait(false);
        try
        {
            var (exists, _) = await DescribeAsync(connection, cancellationToken).ConfigureAwait(false);
            await connection.ExecuteAsync(exists ? "commit" : $"{Script}\ncommit", cancellationToken).ConfigureAwait(false);
        }
        catch (PostgresException refusal) when (refusal.SqlState == PostgresErrorCodes.InsufficientPrivilege)
        {
            throw new StoreException(StoreFault.NotConnected, $"the role may not create the schema {name}. Let an owner run the SQL of 'chirps postgres schema --role ROLE'", refusal);
        }
    }
}

/// <summary>Why a schema cannot be used, and whether creating it would help.</summary>
internal sealed record SchemaProblem(bool IsMissing, string Text);
