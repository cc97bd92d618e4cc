using System.Globalization;

namespace Chirps.Tests.Postgres;

/// <summary>What happens to a primary. All but a restart end with a failover.</summary>
internal enum PrimaryFault
{
    Restart,
    Switchover,
    Crash,
    Freeze,

    /// <summary>It loses its standbys, shows commits that they do not have, and crashes.</summary>
    LostStandbys,
}

/// <summary>A primary and its standbys, and the failover that a manager would do.</summary>
internal sealed class PostgresCluster : IAsyncDisposable
{
    private readonly List<PostgresServer> _all = [];

    private PostgresCluster(PostgresServer primary) => _all.Add(Primary = primary);

    /// <summary>Each fault, as many times as <c>CHIRPS_TEST_FAILOVERS</c> says.</summary>
    public static IEnumerable<PrimaryFault> Faults
        => Enumerable.Repeat(Enum.GetValues<PrimaryFault>(), int.Parse(Environment.GetEnvironmentVariable("CHIRPS_TEST_FAILOVERS") ?? "1", CultureInfo.InvariantCulture))
            .SelectMany(static faults => faults);

    public PostgresServer Primary { get; private set; }

    public List<PostgresServer> Standbys { get; } = [];

    /// <summary>Lists all servers.</summary>
    public string ConnectionString => PostgresServer.ConnectionStringOf(string.Join(',', _all.Select(static server => server.Host)));

    /// <summary>Starts servers on free ports of loopback.</summary>
    public static Task<PostgresCluster> StartAsync(int standbys, bool isSynchronous = true)
        => StartAsync(ServerPlace.OnLoopback(), [.. Enumerable.Range(0, standbys).Select(static _ => ServerPlace.OnLoopback())], isSynchronous);

    /// <param name="primary">Where the primary runs.</param>
    /// <param name="standbys">Where the standbys run.</param>
    /// <param name="isSynchronous">Whether one of them confirms each commit.</param>
    public static async Task<PostgresCluster> StartAsync(ServerPlace primary, ServerPlace[] standbys, bool isSynchronous = true)
    {
        var cluster = new PostgresCluster(await PostgresServer.StartAsync(primary));
        try
        {
            await cluster.Primary.SetAsync("synchronous_standby_names", isSynchronous ? "ANY 1 (*)" : "");
            foreach (var place in standbys)
            {
                cluster.Standbys.Add(await cluster.Primary.StartStandbyAsync(place));
                cluster._all.Add(cluster.Standbys[^1]);
            }

            await cluster.StandbysFollowAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Causes a fault, and returns when there is a primary again. <see cref="PrimaryFault.LostStandbys"/> needs a client that writes.</summary>
    /// <returns>The former primary, if there is a new one.</returns>
    public async Task<PostgresServer?> CauseAsync(PrimaryFault fault)
    {
        if (fault == PrimaryFault.LostStandbys)
        {
            await DetachAsync();
            await Primary.UntilAsync("select count(pg_cancel_backend(pid)) > 0 from pg_stat_activity where wait_event = 'SyncRep'");
        }

        await (fault switch
        {
            PrimaryFault.Restart or PrimaryFault.Switchover => Primary.StopAsync(),
            PrimaryFault.Freeze => Primary.FreezeAsync(),
            _ => Primary.CrashAsync(),
        });
        if (fault != PrimaryFault.Restart)
        {
            return await FailOverAsync();
        }

        await Primary.RunAsync();
        return null;
    }

    /// <summary>Cuts the standbys off from the primary.</summary>
    public async Task DetachAsync()
    {
        foreach (var standby in Standbys)
        {
            await standby.FollowAsync(null);
            await standby.UntilAsync("select not exists (select from pg_stat_wal_receiver)");
        }
    }

    /// <summary>Promotes the standby that has received the most, and lets the others follow it.</summary>
    /// <returns>The former primary.</returns>
    public async Task<PostgresServer> FailOverAsync()
    {
        await DetachAsync();
        var received = await Task.WhenAll(Standbys.Select(static standby => standby.ScalarAsync<long>("select (greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0')::bigint")));
        var former = Primary;
        Primary = Standbys[Array.IndexOf(received, received.Max())];
        Standbys.Remove(Primary);
        await Primary.PromoteAsync();
        await Task.WhenAll(Standbys.Select(standby => standby.FollowAsync(Primary)));
        return former;
    }

    /// <summary>Makes a former primary a standby, with a new copy of the data.</summary>
    public async Task RejoinAsync(PostgresServer former)
    {
        await former.CrashAsync();
        await former.CopyAsync(Primary);
        await former.RunAsync();
        Standbys.Add(former);
        await StandbysFollowAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _all)
        {
            await server.DisposeAsync();
        }
    }

    private Task StandbysFollowAsync() => Primary.UntilAsync($"select count(*) = {Standbys.Count} from pg_stat_replication where state = 'streaming'");
}
