using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Npgsql;

namespace Chirps.Tests.Postgres;

/// <summary>A real PostgreSQL server, with its data in a temporary folder. The role <c>postgres</c> needs no password; others do.</summary>
internal sealed class PostgresServer : IAsyncDisposable
{
    private static readonly TimeSpan _startTimeout = TimeSpan.FromSeconds(60);

    private readonly string _root = Directory.CreateTempSubdirectory("chirps-postgres-").FullName;
    private Process? _process;

    private PostgresServer(ServerPlace place, string? data) => (Place, Data) = (place, data ?? PathOf("data"));

    /// <summary>The folder of the programs: <c>CHIRPS_TEST_POSTGRES</c>, or that of Debian's newest version; <see langword="null"/> if there is none.</summary>
    public static string? Programs { get; } = Environment.GetEnvironmentVariable("CHIRPS_TEST_POSTGRES") is { Length: > 0 } folder ? folder : FindPrograms();

    /// <summary>What this machine lacks for a server; <see langword="null"/> if it has everything.</summary>
    public static string? Missing => Programs is null ? "PostgreSQL is missing. Install the package postgresql, or set CHIRPS_TEST_POSTGRES to the folder of its programs." : null;

    public ServerPlace Place { get; }

    public string Host => Place.Host;

    public string ConnectionString => ConnectionStringOf(Host);

    /// <summary>The connection string for the programs of PostgreSQL.</summary>
    public string Source => $"host={Place.Address} port={Place.Port} user=postgres dbname=postgres";

    public string LogFile => PathOf("log");

    private string Data { get; }

    public static string ConnectionStringOf(string hosts) => $"Host={hosts};Username=postgres;Database=postgres";

    /// <summary>Starts a new primary on a free port of loopback.</summary>
    public static Task<PostgresServer> StartAsync() => StartAsync(ServerPlace.OnLoopback());

    /// <param name="place">Where the new primary runs.</param>
    /// <param name="data">Another place for its data, which the caller removes.</param>
    public static Task<PostgresServer> StartAsync(ServerPlace place, string? data = null) => CreateAsync(place, data, async server =>
    {
        await server.RunProgramAsync("initdb", "--pgdata", server.Data, "--username", "postgres", "--auth", "trust", "--encoding", "UTF8", "--locale", "C", "--no-sync");
        await File.WriteAllTextAsync(Path.Combine(server.Data, "pg_hba.conf"), "local all all trust\nhost all,replication postgres all trust\nhost all all all scram-sha-256\n");
        await File.AppendAllTextAsync(Path.Combine(server.Data, "postgresql.conf"), "dynamic_shared_memory_type = mmap\nwal_keep_size = 512MB\nwal_retrieve_retry_interval = 100ms\n");
    });

    /// <summary>Runs a program of PostgreSQL, such as <c>pg_dump</c>.</summary>
    public Task RunProgramAsync(string program, params string[] arguments) => Place.RunAsync([Path.Combine(Programs!, program), .. arguments]);

    /// <summary>Returns a path for a file that the programs of PostgreSQL may write.</summary>
    public string PathOf(string name) => Path.Combine(_root, name);

    /// <summary>Starts a copy that follows this server.</summary>
    public Task<PostgresServer> StartStandbyAsync(ServerPlace place) => CreateAsync(place, null, standby => standby.CopyAsync(this));

    /// <summary>Starts a copy that is a primary on the same timeline, like a restored snapshot of the disk.</summary>
    public Task<PostgresServer> StartCopyAsync() => CreateAsync(ServerPlace.OnLoopback(), null, async copy =>
    {
        await copy.CopyAsync(this);
        File.Delete(Path.Combine(copy.Data, "standby.signal"));
    });

    /// <summary>Replaces the data of this stopped server, so that it starts as a standby.</summary>
    public Task CopyAsync(PostgresServer primary)
    {
        if (Directory.Exists(Data))
        {
            Directory.Delete(Data, recursive: true);
        }

        return RunProgramAsync("pg_basebackup", "--pgdata", Data, "--dbname", primary.Source, "--write-recovery-conf", "--checkpoint", "fast", "--no-sync", "--no-manifest");
    }

    /// <summary>Makes this standby follow a primary, or none.</summary>
    public Task FollowAsync(PostgresServer? primary) => SetAsync("primary_conninfo", primary?.Source ?? "");

    public Task PromoteAsync() => ExecuteAsync("select pg_promote()");

    /// <summary>Changes a setting, and waits until new sessions have it.</summary>
    public async Task SetAsync(string setting, string value)
    {
        await ExecuteAsync($"alter system set {setting} = '{value}'");
        await ExecuteAsync("select pg_reload_conf()");
        await UntilAsync($"select current_setting('{setting}') = '{value}'");
    }

    /// <summary>Connects through the server's Unix socket, which also works from another network namespace.</summary>
    public async Task<NpgsqlConnection> OpenAsync(string database = "postgres")
    {
        var connection = new NpgsqlConnection($"{ConnectionStringOf(_root)};Port={Place.Port};Pooling=false;Command Timeout=900;Database={database}");
        await connection.OpenAsync();
        return connection;
    }

    public Task ExecuteAsync(string sql) => ScalarAsync<object>(sql);

    [SuppressMessage("Security", "CA2100", Justification = "Tests write the SQL.")]
    public async Task<T> ScalarAsync<T>(string sql)
    {
        await using var connection = await OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync() is T value ? value : default!;
    }

    /// <summary>Waits until the server answers a query with true.</summary>
    public async Task UntilAsync(string sql)
    {
        Exception? last = null;
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < _startTimeout && _process?.HasExited == false; await Task.Delay(20))
        {
            try
            {
                if (await ScalarAsync<bool>(sql))
                {
                    return;
                }
            }
            catch (NpgsqlException failure)
            {
                last = failure;
            }
        }

        throw new TimeoutException($"Never true: {sql}. The log of the server ends with:\n{string.Join('\n', File.ReadLines(LogFile).TakeLast(20))}", last);
    }

    /// <summary>Starts the stopped server again.</summary>
    public async Task RunAsync()
    {
        File.Delete(Path.Combine(Data, "postmaster.pid"));
        _process = Place.Start(LogFile, Path.Combine(Programs!, "postgres"), "-D", Data, "-h", Place.Address, "-p", $"{Place.Port}", "-c", "max_prepared_transactions=1", "-k", _root);
        await UntilAsync("select true");
    }

    /// <summary>Stops it as an operator does.</summary>
    public Task StopAsync() => EndAsync("INT");

    /// <summary>Stops it without a checkpoint, and without sending anything more to its standbys.</summary>
    public async Task CrashAsync()
    {
        await SignalAllAsync("CONT");
        await EndAsync("QUIT");
    }

    public Task FreezeAsync() => SignalAllAsync("STOP");

    public Task ThawAsync() => SignalAllAsync("CONT");

    public async ValueTask DisposeAsync()
    {
        await CrashAsync();
        Directory.Delete(_root, recursive: true);
    }

    private static string? FindPrograms()
        => (Directory.Exists("/usr/lib/postgresql") ? Directory.GetDirectories("/usr/lib/postgresql") : []).Select(static version => Path.Combine(version, "bin"))
            .Where(static programs => File.Exists(Path.Combine(programs, "postgres"))).Max(StringComparer.Ordinal);

    private static async Task<PostgresServer> CreateAsync(ServerPlace place, string? data, Func<PostgresServer, Task> fill)
    {
        var server = Missing is null ? new PostgresServer(place, data) : throw new InvalidOperationException(Missing);
        try
        {
            await ServerPlace.HandOverAsync(server._root);
            await fill(server);
            await server.RunAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    private async Task SignalAllAsync(string signal)
    {
        if (_process is { HasExited: false, Id: var id })
        {
            // The main process first, so that it starts no further one.
            await ServerPlace.SignalAsync(signal, $"{id}");
            await ServerPlace.SignalAsync(signal, (await File.ReadAllTextAsync($"/proc/{id}/task/{id}/children")).Split(' ', StringSplitOptions.RemoveEmptyEntries));
        }
    }

    private async Task EndAsync(string signal)
    {
        using var process = Interlocked.Exchange(ref _process, null);
        if (process is { HasExited: false })
        {
            await ServerPlace.SignalAsync(signal, $"{process.Id}");
            await process.WaitForExitAsync();
        }
    }
}
