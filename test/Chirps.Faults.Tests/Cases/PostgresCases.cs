using Chirps.Benchmarks.Network;
using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;
using Chirps.Faults.Lab;
using Chirps.Tests.Postgres;

namespace Chirps.Faults.Cases;

/// <summary>Cases whose store is PostgreSQL, with each server on its own machine.</summary>
internal static class PostgresCases
{
    /// <summary>Within this time after a promotion, new messages must be handled.</summary>
    private const double ResumeSeconds = 10;

    private const double OutageSeconds = 12;

    private static readonly string? _fakeTime = Directory.Exists("/usr/lib")
        ? Directory.GetDirectories("/usr/lib", "*-linux-gnu").Select(static folder => Path.Combine(folder, "faketime", "libfaketime.so.1")).FirstOrDefault(File.Exists)
        : null;

    public static IReadOnlyList<FaultCase> All { get; } =
    [
        Case("postgres-failover", FailOverAsync, static deployment => UseClusterAsync(deployment, [])) with { Setups = Setups.Usual },
        Case("postgres-split", SplitAsync, static deployment => UseClusterAsync(deployment, []), NetworkLab.Missing),
        Case("postgres-clock", static deployment => CauseAsync(deployment, PrimaryFault.LostStandbys), UseSlowClocksAsync, _fakeTime is null ? "The package libfaketime is missing." : null),
        Case("postgres-troubles", TroubleAsync, UseSmallDiskAsync, NetworkLab.Missing),
        Case("postgres-restore", RestoreAsync, static deployment => UseClusterAsync(deployment, [])),
        Case("postgres-hosted", MoveAndPauseAsync, UseHostedAsync, PgBouncer.Missing),
    ];

    private static FaultCase Case(string name, Func<Deployment, Task> run, Func<Deployment, Task> prepare, string? missing = null)
        => new(name, run) { PrepareAsync = prepare, Setups = [Setup.Mesh], Missing = PostgresServer.Missing ?? missing };

    public static ServerPlace NewPlace(Deployment deployment)
    {
        var machine = deployment.Network.Add();
        return new ServerPlace(machine.Address, machine.Ports[0], machine.Launcher);
    }

    private static void Use(Deployment deployment, string connectionString)
    {
        deployment.Settings["Backends:Postgres:ConnectionString"] = connectionString;
        deployment.History.StoreHost = null;
    }

    public static async Task UseServerAsync(Deployment deployment)
        => Use(deployment, deployment.Own(await PostgresServer.StartAsync(NewPlace(deployment))).ConnectionString);

    public static async Task UseClusterAsync(Deployment deployment, string[] standbyVariables)
    {
        var (primary, standbys) = (NewPlace(deployment), new[] { NewPlace(deployment), NewPlace(deployment) });
        var cluster = await PostgresCluster.StartAsync(primary, [.. standbys.Select(place => place with { Variables = standbyVariables })]);
        Use(deployment, deployment.Own(cluster).ConnectionString);
    }

    private static Task UseSlowClocksAsync(Deployment deployment) => UseClusterAsync(deployment, [$"LD_PRELOAD={_fakeTime}", "FAKETIME=-1h", "FAKETIME_DONT_FAKE_MONOTONIC=1"]);

    private static async Task UseHostedAsync(Deployment deployment)
    {
        await UseClusterAsync(deployment, []);
        var (primary, bouncer) = (deployment.Owned<PostgresCluster>().Primary, deployment.Own(new PgBouncer(NewPlace(deployment))));
        await CreateRoleAsync(primary, PgBouncer.Role, PgBouncer.Password);
        await bouncer.LeadToAsync(primary);
        Use(deployment, bouncer.ConnectionString);
    }

    private static async Task UseSmallDiskAsync(Deployment deployment)
    {
        var disk = deployment.Own(await MemoryDisk.MountAsync("256m"));
        var server = deployment.Own(await PostgresServer.StartAsync(NewPlace(deployment), Path.Combine(disk.Path, "data")));
        await CreateRoleAsync(server, "app", "first");
        Use(deployment, $"postgres://app:first@{server.Host}/postgres");
    }

    /// <summary>Creates the tables, and a role that may only read and write their rows.</summary>
    private static async Task CreateRoleAsync(PostgresServer server, string role, string password)
    {
        await server.ExecuteAsync($"create role {role} login password '{password}'");
        await server.ExecuteAsync(await ChildProcess.RunAsync([.. Programs.Chirps, "postgres", "schema", "--role", role]));
    }

    private static async Task FailOverAsync(Deployment deployment)
    {
        foreach (var fault in PostgresCluster.Faults)
        {
            await CauseAsync(deployment, fault);
        }
    }

    public static async Task CauseAsync(Deployment deployment, PrimaryFault fault)
    {
        var cluster = deployment.Owned<PostgresCluster>();
        using (deployment.Begin(FaultKind.Store, null))
        {
            var former = await cluster.CauseAsync(fault);
            await HandlersResumeAsync(deployment, $"{fault}");
            if (former is not null)
            {
                await former.ThawAsync();
                await deployment.ResumedAsync();
                await cluster.RejoinAsync(former);
            }
        }

        await deployment.ResumedAsync();
        await CheckStoredOnceAsync(cluster.Primary);
    }

    /// <summary>The former primary keeps running, and the last node reaches no other server.</summary>
    private static async Task SplitAsync(Deployment deployment)
    {
        var (cluster, node) = (deployment.Owned<PostgresCluster>(), deployment.Nodes[^1].Machine.Host);
        var standbys = cluster.Standbys.ConvertAll(standby => deployment.Network.At(standby.Place.Address).Host);
        using (deployment.Begin(FaultKind.Store, null))
        {
            standbys.ForEach(standby => deployment.Network.Lab.Block(node, standby));
            await cluster.FailOverAsync();
            await deployment.WaitAsync(2 * OutageSeconds);
            standbys.ForEach(standby => deployment.Network.Lab.Unblock(node, standby));
        }

        await deployment.ResumedAsync();
        await CheckStoredOnceAsync(cluster.Primary);
    }

    private static async Task TroubleAsync(Deployment deployment)
    {
        const string endSessions = "select count(pg_terminate_backend(pid)) from pg_stat_activity where usename = 'app'";
        var (server, disk) = (deployment.Owned<PostgresServer>(), deployment.Owned<MemoryDisk>());
        await DuringAsync(deployment, 1, () => server.ExecuteAsync(endSessions), () => server.ExecuteAsync(endSessions));
        await DuringAsync(
            deployment, OutageSeconds, () => server.ExecuteAsync($"alter role app password 'second'; commit; {endSessions}"), () => server.ExecuteAsync("alter role app password 'first'"));
        await DuringAsync(deployment, OutageSeconds, disk.FillAsync, disk.FreeAsync);
        if (!(await File.ReadAllTextAsync(server.LogFile)).Contains("No space left", StringComparison.Ordinal))
        {
            throw new InterruptedException("the full disk has refused no write");
        }

        await CheckStoredOnceAsync(server);
    }

    private static async Task RestoreAsync(Deployment deployment)
    {
        var server = deployment.Owned<PostgresCluster>().Primary;
        await server.RunProgramAsync("pg_dump", "--dbname", server.Source, "--schema", "chirps", "--format", "custom", "--file", server.PathOf("dump"));
        await deployment.WaitAsync(5);
        using (deployment.Begin(FaultKind.Store, null))
        {
            await server.RunProgramAsync("pg_restore", "--dbname", server.Source, "--clean", "--exit-on-error", server.PathOf("dump"));
        }

        // What was stored after the dump is lost, and nothing later may be.
        deployment.Begin(FaultKind.DiskLost, null).Dispose();
    }

    private static async Task MoveAndPauseAsync(Deployment deployment)
    {
        var cluster = deployment.Owned<PostgresCluster>();
        using (deployment.Begin(FaultKind.Store, null))
        {
            await cluster.CauseAsync(PrimaryFault.Freeze);
            await deployment.Owned<PgBouncer>().LeadToAsync(cluster.Primary);
        }

        await deployment.ResumedAsync();
        await DuringAsync(deployment, 120, cluster.Primary.StopAsync, cluster.Primary.RunAsync);

        // New messages wait behind those of two minutes, each of which takes its handler 10 ms.
        await deployment.ResumedAsync();
        await CheckStoredOnceAsync(cluster.Primary);
    }

    private static async Task DuringAsync(Deployment deployment, double seconds, Func<Task> begin, Func<Task> end)
    {
        using (deployment.Begin(FaultKind.Store, null))
        {
            await begin();
            await deployment.WaitAsync(seconds);
            await end();
        }

        await deployment.ResumedAsync();
    }

    private static async Task HandlersResumeAsync(Deployment deployment, string after)
    {
        var (checker, since) = (deployment.Setup == Setup.Mesh ? (Checker)new DurableChecker() : new OrleansChecker(), Clock.Now);
        await deployment.ResumedAsync();
        if (checker.Stalled(deployment.History, since, since + ResumeSeconds).FirstOrDefault() is { } task)
        {
            throw new InterruptedException($"{task}: no success within {ResumeSeconds} s after {after}");
        }
    }

    private static async Task CheckStoredOnceAsync(PostgresServer server)
    {
        if (await server.ScalarAsync<long>("select count(*) - count(distinct (partition, id)) from chirps.messages") is > 0 and var repeats)
        {
            throw new InterruptedException($"{repeats} messages are stored twice");
        }
    }
}
