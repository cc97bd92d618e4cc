using System.Collections.Concurrent;
using System.Globalization;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>What a server says about itself.</summary>
/// <param name="Version">Its major version.</param>
/// <param name="Database">The database of the connection.</param>
/// <param name="IsWritable">Whether it is a primary that accepts writes.</param>
/// <param name="IsReadCommitted">Whether transactions have that isolation by default.</param>
/// <param name="HasSynchronousStandby">Whether commits wait for a standby.</param>
/// <param name="SyncsToDisk">Whether <c>fsync</c> is on.</param>
internal sealed record ServerFacts(int Version, string Database, bool IsWritable, bool IsReadCommitted, bool HasSynchronousStandby, bool SyncsToDisk)
{
    public const int OldestVersion = 15;

    /// <summary>A query for <see cref="System"/>.</summary>
    public const string SystemSql = "select system_identifier from pg_control_system()";

    /// <summary>An expression for <see cref="Timeline"/>.</summary>
    public const string TimelineSql = "('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint";

    /// <summary>An expression for <see cref="StartedAt"/>.</summary>
    public const string StartedAtSql = "(extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint";

    /// <summary>Shared by a primary and its standbys; 0 if the server does not tell.</summary>
    public long System { get; init; }

    /// <summary>Grows with each promotion; 0 if the server does not tell.</summary>
    public long Timeline { get; init; }

    /// <summary>When its process started, in microseconds; 0 if the server does not tell.</summary>
    public long StartedAt { get; init; }

    /// <summary>Whether commits by default return before they are on disk, so that a crash loses those of the application.</summary>
    public bool CommitsLazily { get; init; }

    /// <summary>The time after which it cancels a statement; zero if it never does.</summary>
    public TimeSpan StatementTimeout { get; init; }

    /// <summary>The server process that has answered.</summary>
    public int Process { get; init; }

    /// <summary>Why Chirps cannot use the server; <see langword="null"/> if it can.</summary>
    public string? Problem => this switch
    {
        { Version: < OldestVersion } => $"it is PostgreSQL {Version}, and Chirps needs {OldestVersion} or later",
        { IsWritable: false } => "it is a standby, or read-only",
        _ => null,
    };

    /// <summary>How the server can lose confirmed messages; <see langword="null"/> if no way is known.</summary>
    public string? Weakness => this switch
    {
        { SyncsToDisk: false } => "PostgreSQL runs with fsync off",
        { HasSynchronousStandby: false } => "PostgreSQL has no synchronous standby, so a failover can lose the newest ones, unless the service replicates its disk",
        _ => null,
    };

    /// <param name="connection">An open connection.</param>
    /// <param name="forbidden">The queries that the host has refused, which this call adds to. Each repeat would be an error in the server's log.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<ServerFacts> ReadAsync(NpgsqlConnection connection, ConcurrentDictionary<string, bool> forbidden, CancellationToken cancellationToken)
    {
        var values = await connection.ScalarAsync<string[]>(
            """
            select array[current_setting('server_version_num'), current_database()::text, current_setting('transaction_read_only'), current_setting('default_transaction_isolation'),
              current_setting('synchronous_standby_names'), current_setting('fsync'), current_setting('synchronous_commit'), extract(epoch from current_setting('statement_timeout')::interval)::text,
              pg_backend_pid()::text]
            """,
            cancellationToken).ConfigureAwait(false);
        var facts = new ServerFacts(int.Parse(values[0], CultureInfo.InvariantCulture) / 10_000, values[1], values[2] == "off", values[3] == "read committed", values[4].Length > 0, values[5] == "on");
        if (!facts.IsWritable)
        {
            return facts;
        }

        return facts with
        {
            System = await TryAsync(SystemSql).ConfigureAwait(false),
            Timeline = await TryAsync($"select {TimelineSql}").ConfigureAwait(false),
            StartedAt = await TryAsync($"select {StartedAtSql}").ConfigureAwait(false),
            CommitsLazily = values[6] == "off",
            StatementTimeout = TimeSpan.FromSeconds(double.Parse(values[7], CultureInfo.InvariantCulture)),
            Process = int.Parse(values[8], CultureInfo.InvariantCulture),
        };

        async Task<long> TryAsync(string sql)
        {
            try
            {
                return forbidden.ContainsKey(sql) ? 0 : await connection.ScalarAsync<long>(sql, cancellationToken).ConfigureAwait(false);
            }
            catch (PostgresException refusal) when (PostgresErrors.ForbidsFunction(refusal))
            {
                // Some hosted databases refuse these functions.
                forbidden[sql] = true;
                return 0;
            }
        }
    }

    /// <summary>Whether this server was promoted in place of another one.</summary>
    public bool Succeeds(ServerFacts other) => System == other.System && Timeline > other.Timeline;

    /// <summary>Whether this is the same running server, as far as it tells. A copy that was restored without recovery differs only in its start.</summary>
    public bool IsSameServer(ServerFacts other) => (System, Timeline, StartedAt) == (other.System, other.Timeline, other.StartedAt);

    /// <summary>Whether this server is known to have all that another one has committed.</summary>
    public bool Continues(ServerFacts other) => !other.CommitsLazily && !CommitsLazily && IsSameServer(other) && (Timeline != 0 || StartedAt != 0);

    /// <summary>Whether a connection with these facts can be used beside one with the others.</summary>
    public bool Matches(ServerFacts other) => IsSameServer(other) && (IsWritable, IsReadCommitted) == (other.IsWritable, other.IsReadCommitted);
}
