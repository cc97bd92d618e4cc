using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;

namespace Chirps.Benchmarks.Durable;

/// <summary>Durable messages of 1 KiB, compared with a bare loop of write and fdatasync: first the log alone, then the whole path.</summary>
internal static class DurableBench
{
    private const int Publishers = 64;
    private const int LatencyTimesMax = 2;
    private const int RateTimesMin = 20;
    private const int MegabytesMin = 300;
    private const int RecoverySecondsMax = 3;
    private const double StreamedPerSecondMin = 250_000;
    private const int ReplayedPerSecondMin = 500_000;
    private const int LargeBytes = 1024;
    private const int LargeReplayedPerSecondMin = 1_200_000;
    private const int EmptyingTimesMin = 5;
    private const int CreatingSecondsMax = 60;
    private const int RestartSecondsMax = 5;
    private const int IdleChannels = 200;
    private const int IdlePercentMax = 2;
    private const double MicrosecondsPerSecond = 1e6;

    public static async Task<int> RunAsync(bool quick)
    {
        Machine.Print();
        var directory = Path.Combine(AppContext.BaseDirectory, $"durable-{Guid.NewGuid():N}");
        var rounds = quick ? 3 : 5;
        try
        {
            var table = new GoalTable();
            var log = new LogCases(directory, quick);
            var server = new ServerCases(directory, quick);
            await LatencyAsync(table, log, server, rounds);
            await RateAsync(table, log, server, rounds);
            await BatchesAsync(table, log, server, rounds);
            await ReplayAsync(table, directory, quick ? 100_000 : 1_000_000, rounds);
            await OutboxAsync(table, directory, 20_000);
            await GroupsAsync(table, directory, quick ? 100_000 : 1_000_000);
            await RecoveryAsync(table, log);
            await TopicsAsync(table, directory, 10_000);
            table.Summary();
            return 0;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>Runs only the part about many topics, reading or groups.</summary>
    public static async Task<int> RunPartAsync(string part)
    {
        Machine.Print();
        var directory = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, $"durable-{Guid.NewGuid():N}")).FullName;
        try
        {
            var table = new GoalTable();
            await (part switch
            {
                "topics" => TopicsAsync(table, directory, 10_000),
                "groups" => GroupsAsync(table, directory, 1_000_000),
                _ => ReplayAsync(table, directory, 1_000_000, 5),
            });
            table.Summary();
            return 0;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static async Task LatencyAsync(GoalTable table, LogCases log, ServerCases server, int rounds)
    {
        table.Section($"One publisher, fsync, 1 KiB, p50 / p99, median of {rounds} rounds taken in turn");
        var results = await Rounds.TakeTurns<Latency>([log.BareLoop, log.OnePublisher, server.OnePublisher], rounds);
        var (bare, logged, served) = (Latency.Median(results[0]), Latency.Median(results[1]), Latency.Median(results[2]));
        table.Figure("bare write + fdatasync", Text(bare));
        table.Figure("log", Text(logged));
        table.Figure("client and server over loopback TCP", Text(served));
        table.AtMost("log, p50 against the bare loop", logged.P50 / bare.P50, LatencyTimesMax, "times");
        table.AtMost("whole path, p50 against the bare loop", served.P50 / bare.P50, LatencyTimesMax, "times");
    }

    private static async Task RateAsync(GoalTable table, LogCases log, ServerCases server, int rounds)
    {
        table.Section($"{Publishers} publishers, fsync, 1 KiB, messages/s, median of {rounds} rounds taken in turn");
        var results = await Rounds.TakeTurns<double>([log.BareRate, () => log.ManyPublishers(Publishers), () => server.ManyPublishers(Publishers)], rounds);
        var (bare, logged, served) = (Rounds.Median(results[0]), Rounds.Median(results[1]), Rounds.Median(results[2]));
        table.Figure("bare write + fdatasync", $"{bare:F0}");
        table.Figure("log", $"{logged:F0}");
        table.Figure("client and server over loopback TCP", $"{served:F0}");
        table.AtLeast("log against the bare loop", logged / bare, RateTimesMin, "times");
        table.AtLeast("whole path against the bare loop", served / bare, RateTimesMin, "times");
    }

    private static async Task BatchesAsync(GoalTable table, LogCases log, ServerCases server, int rounds)
    {
        table.Section($"Batches of 1000 messages of 1 KiB without fsync, payload, median of {rounds} rounds taken in turn");
        var results = await Rounds.TakeTurns<double>([log.Batches, server.Batches], rounds);
        table.AtLeast("log", Rounds.Median(results[0]), MegabytesMin, "MB/s");
        table.AtLeast("whole path", Rounds.Median(results[1]), MegabytesMin, "MB/s");
    }

    private static async Task ReplayAsync(GoalTable table, string directory, int messages, int rounds)
    {
        table.Section($"Replay of {messages:N0} stored messages of 256 B to a callback, messages/s, median of {rounds} rounds taken in turn");
        await using var replay = await ReplayCases.StartAsync(directory, messages);
        var results = await Rounds.TakeTurns<double>([replay.Client, replay.Feed, replay.Stream], rounds);
        var (client, feed, stream) = (Rounds.Median(results[0]), Rounds.Median(results[1]), Rounds.Median(results[2]));
        table.AtLeast("through the client", client, ReplayedPerSecondMin, "/s");
        foreach (var dialect in new[] { IggyDialect.Classic, IggyDialect.Vsr })
        {
            await using var large = await ReplayCases.StartAsync(Path.Combine(directory, $"{dialect}"), messages, LargeBytes, dialect);
            table.AtLeast(
                $"  the same with 1 KiB, {(dialect == IggyDialect.Vsr ? "as Iggy 0.9 sends them" : "as Iggy 0.8 does")}",
                Rounds.Median((await Rounds.TakeTurns<double>([large.Client], rounds))[0]),
                LargeReplayedPerSecondMin,
                "/s");
        }

        table.Figure("through the reader of streams", $"{feed:F0} /s");
        table.AtLeast("through an Orleans stream", stream, StreamedPerSecondMin, "/s");
        table.Figure("  of its time a message, poll and parse", $"{MicrosecondsPerSecond / client:F2} us");
        table.Figure("  an object with header and payload", $"{MicrosecondsPerSecond * ((1 / feed) - (1 / client)):F2} us");
        table.Figure("  Orleans: its share of a call, token, cursor", $"{MicrosecondsPerSecond * ((1 / stream) - (1 / feed)):F2} us");
    }

    private static async Task OutboxAsync(GoalTable table, string directory, int messages)
    {
        table.Section($"A node with 100 ordering keys, fsync, 1 KiB, {messages:N0} messages");
        var (publishing, emptying) = await new OutboxCases(directory, messages).RunAsync();
        table.Figure("publishing", $"{publishing:F0} /s");
        table.Figure("emptying the outbox", $"{emptying:F0} /s");
        table.AtLeast("emptying against publishing", emptying / publishing, EmptyingTimesMin, "times");
    }

    private static async Task GroupsAsync(GoalTable table, string directory, int messages)
    {
        table.Section("Consume on the node that hosts the server, fsync. Memory is the growth of the live heap");
        await using var groups = await GroupCases.StartAsync(directory);
        var (receipt, handler) = await groups.LatencyAsync(5000);
        table.Figure("from publish to receipt / to handler, p50", $"{receipt:F0} / {handler:F0} us");
        table.Figure($"a backlog of {messages:N0} messages of 256 B", Describe(await groups.BacklogAsync("backlog", messages, 256)));
        table.Figure("100,000 behind 100,000 of a failing key", Describe(await groups.BacklogAsync("failing", 200_000, 256, hasFailingKey: true)));
        table.Figure("40 messages of 8 MiB", Describe(await groups.BacklogAsync("large", 40, 8 * 1024 * 1024)));
        table.AtMost($"{IdleChannels} idle channels, of a core", await groups.IdleAsync(IdleChannels, TimeSpan.FromSeconds(60)), IdlePercentMax, "%");

        static string Describe((TimeSpan Time, double Mebibytes) result) => $"{result.Time.TotalSeconds:F1} s, {result.Mebibytes:F0} MiB";
    }

    private static async Task RecoveryAsync(GoalTable table, LogCases log)
    {
        table.Section("Opening 1 GiB of messages of 1 KiB after a crash");
        table.AtMost("segments of 256 MiB", await log.Recovery(new LogSettings().SegmentBytes), RecoverySecondsMax, "s");
        table.AtMost("one segment", await log.Recovery(2L << 30), RecoverySecondsMax, "s");
    }

    private static async Task TopicsAsync(GoalTable table, string directory, int topics)
    {
        table.Section($"An embedded server with {topics:N0} topics, each with a message");
        var (creating, sending, stopping, starting, bytes) = await new TopicCases(directory, topics).RunAsync();
        table.AtMost("creating them one after the other", creating.TotalSeconds, CreatingSecondsMax, "s");
        table.Figure("sending the first message to each", $"{sending.TotalSeconds:F1} s");
        table.AtMost("stopping", stopping.TotalSeconds, RestartSecondsMax, "s");
        table.AtMost("starting", starting.TotalSeconds, RestartSecondsMax, "s");
        table.Figure("memory after the start", $"{bytes / topics} bytes for each topic");
    }

    private static string Text(Latency latency) => $"{latency.P50:F0} / {latency.P99:F0} us";
}
