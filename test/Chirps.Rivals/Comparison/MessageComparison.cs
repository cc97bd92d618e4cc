using System.Globalization;
using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Comparison;

/// <summary>Requests and messages that are not stored.</summary>
internal static class MessageComparison
{
    /// <summary>A higher fixed rate would measure only the queue of the slower systems.</summary>
    private const long RateBytesMax = 32 << 20;

    private static readonly int[] _rates = [500, 5000];

    public static string[] Names { get; } = ["request", "requests", "rate", "messages", "subscribers", "subscriber", "frozen"];

    public static async Task RunAsync(Contenders contenders, RowRunner runner, IReadOnlyCollection<string> names, int[] sizes)
    {
        var all = await contenders.StartChirpsAndAsync("chirps", "mesh", workers: 5, async () =>
        [
            await contenders.StartNatsAsync("NATS, TLS", usesTls: true, workers: 5),
            await contenders.StartNatsAsync("NATS", usesTls: false, workers: 5),
            await contenders.StartAsync("gRPC, TLS", "grpc", "tls", workers: 2),
            await contenders.StartAsync("Proto.Remote", "proto", "plain", workers: 2),
            await contenders.StartAsync("Akka.Remote", "akka", "plain", workers: 2),
        ]);
        var publishers = Array.FindAll(all, static contender => contender.Workers.Length == 5);
        Row[] rows =
        [
            new("requests", "requests, 64 at a time", all, static (system, time) => system.Sender.MeasureAsync($"request 64 {time}")),
            new("request", "requests, one at a time", all, static (system, time) => system.Sender.MeasureAsync($"request 1 {time}")),
            new("messages", "one-way messages", all, static (system, time) => system.Sender.MeasureAsync($"send {Topics.Direct} {time}")),
            new("subscribers", "to 4 subscribers", publishers, static (system, time) => system.Sender.MeasureAsync($"send {Topics.FourSubscribers} {time}")),
            new("subscriber", "1 of 4 members has subscribed", publishers, static (system, time) => system.Sender.MeasureAsync($"send {Topics.OneSubscriber} {time}")),
        ];
        foreach (var size in sizes)
        {
            await Task.WhenAll(all.Select(contender => contender.ResizeAsync(size)));
            var atRates = _rates.Where(rate => (long)rate * size <= RateBytesMax)
                .Select(rate => new Row("rate", $"{rate:N0} requests a second", all, (system, time) => system.Sender.MeasureAsync($"request-at {rate} {time}")) { ComparesTimes = true, WarmUps = 2 });
            foreach (var row in rows.Concat(atRates).Where(row => names.Contains(row.Name)))
            {
                await runner.RunAsync(row with { Title = $"{row.Title}, {size:N0} bytes" });
            }
        }

        if (names.Contains("frozen"))
        {
            await FreezeBystanderAsync(publishers);
        }
    }

    private static async Task FreezeBystanderAsync(Contender[] contenders)
    {
        Console.WriteLine("\na member without a subscription is frozen: the longest publication");
        foreach (var contender in contenders)
        {
            await contender.Sender.AskAsync("longest 0.5");
            var longest = contender.Sender.AskAsync("longest 3");
            await Task.Delay(300);
            contender.Workers[^1].Freeze();
            Console.WriteLine($"  {contender.Name,-18} {double.Parse(await longest, CultureInfo.InvariantCulture),9:N0} ms");
        }
    }
}
