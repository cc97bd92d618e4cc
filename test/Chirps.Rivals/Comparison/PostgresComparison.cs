using System.Diagnostics;
using Chirps.Rivals.Clients;
using Chirps.Rivals.Workers;
using Chirps.Tests.Postgres;

namespace Chirps.Rivals.Comparison;

/// <summary>Channels in PostgreSQL beside bare SQL, Wolverine and Orleans' ADO.NET streams, on one primary with a synchronous standby.</summary>
internal sealed class PostgresComparison(Contenders contenders, RowRunner runner, PostgresServer server)
{
    public const string Name = "postgres";

    /// <summary>Writes 10 GB, so it has its own name.</summary>
    public const string LargeName = "postgres-large";

    /// <summary>Takes six minutes, so it has its own name.</summary>
    public const string IdleName = "postgres-idle";

    /// <summary>Lengthens the rounds with handlers, so that the last poll of a rival counts little.</summary>
    private const int SteadyFactor = 5;

    private const int Batch = 64;
    private const int IdleChannels = 200;

    /// <summary>A node measures the lag of all channels once in this time.</summary>
    private const int IdleSeconds = 300;

    public static string[] Names { get; } = [Name, LargeName, IdleName];

    /// <summary>Starts a primary with a synchronous standby, and tells the workers its address.</summary>
    public static async Task<PostgresCluster> StartClusterAsync(string directory)
    {
        var cluster = await PostgresCluster.StartAsync(standbys: 1);
        await File.WriteAllTextAsync(Path.Combine(directory, WorkerSettings.DatabaseFile), cluster.Primary.ConnectionString);
        Console.WriteLine($"\nPostgreSQL {await cluster.Primary.ScalarAsync<string>("show server_version")}. Its processor time is not included.");
        return cluster;
    }

    public static async Task RunAsync(string directory, RowRunner runner, string name)
    {
        await using var cluster = await StartClusterAsync(directory);
        Func<PostgresComparison, Task>[] parts = (name, Contenders.Baseline) switch
        {
            (LargeName, _) => [static one => one.LargeAsync()],
            (IdleName, _) => [static one => one.IdleAsync()],
            (_, null) => [static one => one.ChannelsAsync(), static one => one.StreamsAsync()],
            _ => [static one => one.ChannelsAsync()],
        };
        foreach (var part in parts)
        {
            using var contenders = new Contenders(directory, natsServer: "");
            await part(new PostgresComparison(contenders, runner, cluster.Primary));
        }
    }

    /// <summary>Publishes for one round. The time ends when all messages are handled.</summary>
    public static async Task<Measurement> UntilHandledAsync(Contender system, string channel, int concurrency, double time)
    {
        var start = Stopwatch.GetTimestamp();
        var published = await system.Sender.MeasureAsync($"publish {channel} {concurrency} {time * SteadyFactor} {int.MaxValue}");
        await system.Receiver.AskAsync($"await-handled {published.Count}");
        return published with { Seconds = Stopwatch.GetElapsedTime(start).TotalSeconds };
    }

    private static Task<Measurement> PublishAsync(Contender system, string channel, double time, int limit = int.MaxValue) => system.Sender.MeasureAsync($"publish {channel} 256 {time} {limit}");

    private static Task<Measurement> PublishAndHandleAsync(Contender system, double time) => UntilHandledAsync(system, "live", 256, time);

    private static async Task<Measurement> BacklogAsync(Contender system, double time)
        => await system.Receiver.MeasureAsync($"drain backlog {(await PublishAsync(system, "backlog", time * SteadyFactor)).Count}");

    private static async Task<Measurement> ToHandlerAsync(Contender system, string command, double time)
        => await system.Receiver.MeasureAsync($"await-handled {await system.Sender.AskAsync($"{command} live {time}")}");

    private async Task<Contender> StartAsync(string name, string system, string variant, string? build = null)
    {
        var contender = await contenders.StartAsync(name, system, variant, workers: 2, build);
        await contender.Receiver.AskAsync("create backlog");
        await contender.Receiver.AskAsync("create live");
        await contender.Receiver.AskAsync("follow live");
        return contender;
    }

    private async Task ChannelsAsync()
    {
        var (chirps, sql) = (await StartAsync("Chirps", "chirps", "postgres-chirps"), await contenders.StartAsync("bare SQL", "sql", "", workers: 1));
        Contender[] builds = Contenders.Baseline is { } folder ? [chirps, await StartAsync("baseline", "chirps", "postgres-baseline", folder)] : [chirps];
        Contender[] queues = builds.Length > 1 ? builds : [chirps, await StartAsync("Wolverine", "wolverine", "")];
        await runner.RunAsync(
            new Row(Name, "publish, 256 at a time", [.. builds, sql], (system, time) => system == sql ? BatchesAsync(time) : PublishAsync(system, "work", time)) { WarmUps = 12 });
        await runner.RunAsync(
            new Row(Name, "from publish to a handler on another node, beside one commit", [.. builds, sql], OneAtATimeAsync) { ComparesTimes = true });
        await runner.RunAsync(
            new Row(Name, "from the start of a user's transaction to that handler", builds, static (system, time) => ToHandlerAsync(system, "commit-slowly", time)) { ComparesTimes = true });
        await runner.RunAsync(new Row(Name, "published and handled", queues, PublishAndHandleAsync) { WarmUps = 1 });
        await runner.RunAsync(new Row(Name, "a backlog, from its first message to its last", queues, BacklogAsync) { WarmUps = 1 });

        Task<Measurement> OneAtATimeAsync(Contender system, double time)
            => system == sql ? sql.Sender.MeasureAsync($"publish 1 1 {time} {int.MaxValue}") : ToHandlerAsync(system, "publish-slowly", time);

        async Task<Measurement> BatchesAsync(double time)
        {
            var commits = await sql.Sender.MeasureAsync($"publish {Batch} {SqlClient.Partitions} {time} {int.MaxValue}");
            return commits with { Count = commits.Count * Batch };
        }
    }

    private async Task StreamsAsync()
    {
        if (Environment.GetEnvironmentVariable("CHIRPS_ORLEANS_SQL") is not { Length: > 0 } folder)
        {
            Console.WriteLine("\nOrleans' ADO.NET streams are left out. Set CHIRPS_ORLEANS_SQL to a folder with PostgreSQL-Main.sql and PostgreSQL-Streaming.sql of Orleans' repository.");
            return;
        }

        await server.ExecuteAsync(await File.ReadAllTextAsync(Path.Combine(folder, "PostgreSQL-Main.sql")));
        await server.ExecuteAsync(await File.ReadAllTextAsync(Path.Combine(folder, "PostgreSQL-Streaming.sql")));
        Contender[] all = [await contenders.StartAsync("Chirps", "silo", "postgres", workers: 1), await contenders.StartAsync("ADO.NET streams", "silo", "adonet", workers: 1)];
        await runner.RunAsync(
            new Row(Name, "Orleans streams: events of 256 streams, until they are handled", all, static (system, time) => system.Sender.MeasureAsync($"publish 256 {time}")) { WarmUps = 8 });
    }

    private async Task IdleAsync()
    {
        const string connections = "select count(*) from pg_stat_activity where application_name = 'chirps'";
        var node = (await contenders.StartAsync("Chirps", "chirps", "postgres-idle", workers: 1)).Sender;
        await node.AskAsync("create work");
        foreach (var channel in Enumerable.Range(0, IdleChannels))
        {
            await node.AskAsync($"follow idle-{channel}");
            await node.AskAsync($"publish idle-{channel} 1 10 1");
        }

        await node.AskAsync($"await-handled {IdleChannels}");
        var most = 0L;
        for (var load = node.AskAsync($"publish work 256 5 {int.MaxValue}"); !load.IsCompleted; await Task.Delay(100))
        {
            most = Math.Max(most, await server.ScalarAsync<long>(connections));
        }

        // The next two measurements of the lag still find changed channels.
        await Task.Delay(TimeSpan.FromSeconds(35));
        await server.SetAsync("log_statement", "all");
        var before = CountStatements();
        await Task.Delay(TimeSpan.FromSeconds(IdleSeconds));
        Console.WriteLine($"\na node that consumes {IdleChannels} channels: {(CountStatements() - before) / (double)IdleSeconds:F1} statements a second while idle; {most} connections under load");

        int CountStatements() => File.ReadLines(server.LogFile).Count(static line => line.Contains("LOG:  execute", StringComparison.Ordinal));
    }

    private async Task LargeAsync()
    {
        Contender[] both = [await StartAsync("10 million", "chirps", "postgres-large"), await StartAsync("1 million", "chirps", "postgres-small")];
        await FillAsync("large", 10_000_000);
        await FillAsync("small", 1_000_000);
        await server.ExecuteAsync("checkpoint");

        // The oldest messages begin to expire, 2,000 a second.
        await server.ExecuteAsync("update large.channels set retention = large.now() where name = 'old'; update small.channels set retention = small.now() where name = 'old'");
        await runner.RunAsync(new Row(LargeName, "publish, 256 at a time", both, static (system, time) => PublishAsync(system, "work", time)));
        await runner.RunAsync(new Row(LargeName, "published and handled", both, PublishAndHandleAsync));
        await runner.RunAsync(new Row(LargeName, "a backlog, from its first message to its last", both, BacklogAsync));
        Console.WriteLine($"\nRetention has removed {await server.ScalarAsync<long>("select first from large.ends where channel = 'old'"):N0} messages of the larger store meanwhile.");
    }

    /// <summary>Stores messages with times from 1970 on.</summary>
    private Task FillAsync(string schema, int count) => server.ExecuteAsync(
        $"""
        select {schema}.ensure('chirps', 'old', 1, 0);
        insert into {schema}.messages
        select (select id from {schema}.ends where channel = 'old'), pos, pos * 500, pos * 256, 0, gen_random_uuid(), '', repeat('x', 256)::bytea from generate_series(0::bigint, {count - 1}) pos
        """);
}
