using System.Diagnostics;
using Chirps.Hosting;
using Chirps.Iggy.Backend;
using Chirps.Postgres;
using Chirps.Tests.Postgres;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Benchmarks.Durable;

/// <summary>What waiting messages cost on the node that forwards them, and how fast due ones reach their handlers.</summary>
internal sealed class DelayedBench(IHost host)
{
    private const int DueAtOnce = 20_000;
    private const int Days = 730;

    private readonly IMesh _mesh = host.Services.GetRequiredService<IMesh>();
    private readonly byte[] _payload = new byte[100];

    public static async Task<int> RunAsync(bool isPostgres, int waiting)
    {
        var directory = Directory.CreateTempSubdirectory("chirps-delayed-");
        await using var server = isPostgres ? await PostgresServer.StartAsync() : null;
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddChirps(new ConfigurationManager(), options =>
        {
            options.Mesh.ListenAddress = "127.0.0.1:0";
            options.Mesh.DataDirectory = directory.FullName;
            options.Backends.Postgres.ConnectionString = server?.ConnectionString ?? "";
        });
        if (isPostgres)
        {
            builder.Services.AddChirpsPostgres();
        }

        try
        {
            using var host = builder.Build();
            await host.StartAsync();
            await new DelayedBench(host).MeasureAsync(waiting);
            await host.StopAsync();
            return 0;
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static double HeapMebibytes() => GC.GetTotalMemory(forceFullCollection: true) / (1024.0 * 1024);

    private async Task MeasureAsync(int waiting)
    {
        await DeliverAsync("warm-up", 2000, TimeSpan.FromSeconds(3));
        Console.WriteLine($"one message: {await DeliverAsync("single", 1, TimeSpan.FromSeconds(1)):F3} s after its time");
        Console.WriteLine($"{DueAtOnce} due at once: the last one is handled {await DeliverAsync("burst", DueAtOnce, TimeSpan.FromSeconds(5)):F2} s after its time");

        // The worst case is that all are due today, because only those are in memory.
        var first = DateTimeOffset.UtcNow.AddMinutes(10);
        var rest = new DateTimeOffset(first.UtcDateTime.Date.AddDays(1), TimeSpan.Zero) - first;
        var (before, watch) = (HeapMebibytes(), Stopwatch.StartNew());
        await DelayAsync("waiting", waiting, number => first + (rest * number / waiting));
        var rate = waiting / watch.Elapsed.TotalSeconds;

        // When this one arrives, the node has read all others.
        await DeliverAsync("after", 1, TimeSpan.Zero);
        Console.WriteLine($"{waiting} waiting today: stored at {rate:F0} a second, heap from {before:F0} to {HeapMebibytes():F0} MiB");
        Console.WriteLine($"{DueAtOnce} due at once beside them: {await DeliverAsync("second burst", DueAtOnce, TimeSpan.FromSeconds(5)):F2} s");

        before = HeapMebibytes();
        await DelayAsync("later", Days, day => first.AddDays(day), concurrency: 8);
        watch.Restart();
        await host.Services.GetRequiredService<IggyBackendFactory>().OwnChannels.ListSummariesAsync(default);
        Console.WriteLine($"{Days} days with one message: a list of the channels takes {watch.ElapsedMilliseconds} ms, heap from {before:F0} to {HeapMebibytes():F0} MiB");
    }

    /// <returns>The seconds from the due time until the last handler has run.</returns>
    private async Task<double> DeliverAsync(string channel, int count, TimeSpan delay)
    {
        var last = new TaskCompletionSource<DateTimeOffset>(TaskCreationOptions.RunContinuationsAsynchronously);
        var handled = 0;
        await using var consumer = _mesh.Consume<byte[]>(channel, "bench", (_, _, _) =>
        {
            if (Interlocked.Increment(ref handled) == count)
            {
                last.SetResult(DateTimeOffset.UtcNow);
            }

            return default;
        });
        var dueAt = DateTimeOffset.UtcNow + delay;
        await DelayAsync(channel, count, _ => dueAt);
        return (await last.Task.WaitAsync(TimeSpan.FromMinutes(2)) - dueAt).TotalSeconds;
    }

    private Task DelayAsync(string channel, int count, Func<int, DateTimeOffset> dueAt, int concurrency = 2048) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = concurrency }, async (number, token) => await _mesh.PublishAtAsync(channel, _payload, dueAt(number), null, token));
}
