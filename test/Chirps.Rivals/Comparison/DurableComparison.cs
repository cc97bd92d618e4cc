using System.Diagnostics;
using System.Globalization;
using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Comparison;

/// <summary>Durable messages beside JetStream with one server, also with TLS, and with three, with a sync before each confirmation and without.</summary>
internal static class DurableComparison
{
    private const int Backlog = 32_768;

    /// <summary>Keeps large messages from filling the disk.</summary>
    private const int RoundBytesMax = 128 << 20;

    private static readonly TimeSpan _failoverTimeout = TimeSpan.FromSeconds(15);

    public static string[] Names { get; } = ["publishes", "publish", "consume", "handler", "failover"];

    public static async Task RunAsync(Contenders contenders, RowRunner runner, IReadOnlyCollection<string> names, bool syncs, int size)
    {
        var all = await contenders.StartChirpsAndAsync("chirps", syncs ? "Fsync" : "Interval", workers: 3, async () =>
        [
            await contenders.StartJetStreamAsync("JetStream, 1, TLS", servers: 1, syncs, usesTls: true),
            await contenders.StartJetStreamAsync("JetStream, 1", servers: 1, syncs),
            await contenders.StartJetStreamAsync("JetStream, 3", servers: 3, syncs),
        ]);
        foreach (var contender in all)
        {
            await PrepareAsync(contender);
            await contender.ResizeAsync(size);
        }

        var durability = $"{(syncs ? "with" : "without")} fsync, {size:N0} bytes";
        var limit = Math.Max(256, RoundBytesMax / size);
        Row[] rows =
        [
            new("publishes", $"publish, 256 at a time, {durability}", all, (system, time) => system.Sender.MeasureAsync($"publish work 256 {time} {limit}")),
            new("publish", $"publish, one at a time, {durability}", all, (system, time) => system.Sender.MeasureAsync($"publish work 1 {time} {limit}")),
            new("handler", $"from publish to handler, {durability}", all, PublishToHandlerAsync) { ComparesTimes = true },
        ];
        foreach (var row in rows.Where(row => names.Contains(row.Name)))
        {
            await runner.RunAsync(row);
        }

        if (names.Contains("consume"))
        {
            await ConsumeAsync(runner, $"consume a backlog, {durability}", all, Math.Min(Backlog, limit));
        }

        if (syncs && names.Contains("failover"))
        {
            Console.WriteLine("\nthe process that stores the channel is killed: a new message is stored / handled after");
            await Task.WhenAll(FailoverAsync(all[0]), FailoverAsync(all[^1]));
        }
    }

    private static async Task PrepareAsync(Contender contender)
    {
        foreach (var channel in (string[])["work", "backlog", "live"])
        {
            await contender.Sender.AskAsync($"create {channel}");
            await contender.Receiver.AskAsync($"create {channel}");
        }

        await contender.Receiver.AskAsync("follow live");
    }

    private static async Task ConsumeAsync(RowRunner runner, string title, Contender[] contenders, int backlog)
    {
        // A system that publishes slowly gets a shorter backlog.
        var stored = new Dictionary<Contender, double>();
        foreach (var contender in contenders)
        {
            stored[contender] = (await contender.Sender.MeasureAsync($"publish backlog 256 2 {backlog}")).Count;
        }

        var row = new Row("consume", title, contenders, (system, time) => system.Receiver.MeasureAsync($"consume backlog {stored[system]} {time}"));
        await runner.RunAsync(row with { TimeName = "first message", WarmUps = 8 });
    }

    private static async Task<Measurement> PublishToHandlerAsync(Contender contender, double seconds)
    {
        await contender.Sender.AskAsync($"publish-slowly live {seconds}");
        await Task.Delay(50);
        return await contender.Receiver.MeasureAsync("delays");
    }

    private static async Task FailoverAsync(Contender contender)
    {
        var store = int.Parse(await contender.Sender.AskAsync("create live"), CultureInfo.InvariantCulture);
        (contender.Servers.Length == 0 ? contender.Workers : contender.Servers)[store].Kill();
        var killed = Stopwatch.GetTimestamp();
        if (!bool.Parse(await contender.Sender.AskAsync($"publish-until-stored live {_failoverTimeout.TotalSeconds}")))
        {
            Console.WriteLine($"  {contender.Name,-18} not within {_failoverTimeout.TotalSeconds} s");
            return;
        }

        var stored = Stopwatch.GetElapsedTime(killed);
        var handled = $"not within {_failoverTimeout.TotalSeconds} s";
        for (; Stopwatch.GetElapsedTime(killed) < _failoverTimeout; await Task.Delay(50))
        {
            if (long.Parse(await contender.Receiver.AskAsync("newest"), CultureInfo.InvariantCulture) > killed)
            {
                handled = $"{Stopwatch.GetElapsedTime(killed).TotalSeconds:F1} s";
                break;
            }
        }

        Console.WriteLine($"  {contender.Name,-18} {stored.TotalSeconds:F1} s / {handled}");
    }
}
