using System.Globalization;

namespace Chirps.Rivals.Comparison;

/// <summary>The stream provider beside Orleans' memory streams and its provider for NATS. Only Chirps syncs each event to disk.</summary>
internal static class StreamComparison
{
    public const string Name = "orleans";

    private const int ManyStreams = 100_000;

    public static async Task RunAsync(Contenders contenders, RowRunner runner)
    {
        var all = await contenders.StartChirpsAndAsync("silo", "chirps", workers: 1, async () =>
        [
            await contenders.StartAsync("memory streams", "silo", "memory", workers: 1),
            await contenders.StartNatsSiloAsync("NATS"),
        ]);
        Console.WriteLine("\nOrleans streams: the first ten seconds of a silo");
        foreach (var contender in all)
        {
            var first = await contender.Sender.MeasureAsync("publish 256 10");
            Console.WriteLine($"  {contender.Name,-18} {first.Count / first.Seconds,9:N0} /s");
        }

        await runner.RunAsync(
            new Row(Name, "Orleans streams: events of 256 streams, until they are handled", all, static (system, time) => system.Sender.MeasureAsync($"publish 256 {time}")) { WarmUps = 12 });
        await runner.RunAsync(
            new Row(Name, "Orleans streams: from OnNextAsync to the handler", all, static (system, time) => system.Sender.MeasureAsync($"publish-slowly {time}")) { ComparesTimes = true });

        var bytes = long.Parse(await all[0].Sender.AskAsync($"activate {ManyStreams}"), CultureInfo.InvariantCulture);
        Console.WriteLine($"\nChirps with {ManyStreams:N0} active streams and their grains, under a heap limit of 1 GiB: {bytes >> 20} MiB in use");
    }
}
