using System.Diagnostics;
using Chirps.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Benchmarks.Durable;

/// <summary>Consumers on a node that also hosts the server, with default settings. Processor time and memory include the server.</summary>
internal sealed class GroupCases(IHost host) : IAsyncDisposable
{
    private const string Group = "workers";

    private readonly IMesh _mesh = host.Services.GetRequiredService<IMesh>();

    public static async Task<GroupCases> StartAsync(string directory)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddChirps(new ConfigurationManager(), options =>
        {
            options.Mesh.NodeId = "consumer";
            options.Mesh.ListenAddress = "127.0.0.1:0";
            options.Mesh.DataDirectory = Path.Combine(directory, "groups");
            options.Backends.Iggy.SendTimeout = TimeSpan.FromMinutes(1);
        });
        var host = builder.Build();
        await host.StartAsync();
        var cases = new GroupCases(host);
        await cases.PublishAsync("first", 1, 1, static _ => null);
        return cases;
    }

    /// <summary>Returns the median times from the start of a publish to its receipt and to its handler, in microseconds.</summary>
    public async Task<(double Receipt, double Handler)> LatencyAsync(int messages)
    {
        var arrived = new TaskCompletionSource<long>();
        await using var consumer = _mesh.Consume<byte[]>("latency", Group, (_, _, _) =>
        {
            Volatile.Read(ref arrived).TrySetResult(Stopwatch.GetTimestamp());
            return default;
        });
        var times = new List<(double Receipt, double Handler)>();
        for (var number = 0; number < messages; number++)
        {
            Volatile.Write(ref arrived, new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously));
            var start = Stopwatch.GetTimestamp();
            await _mesh.PublishAsync("latency", new byte[256]);
            times.Add((Stopwatch.GetElapsedTime(start).TotalMicroseconds, Stopwatch.GetElapsedTime(start, await arrived.Task).TotalMicroseconds));
        }

        return (times.Select(static one => one.Receipt).Order().ElementAt(messages / 2), times.Select(static one => one.Handler).Order().ElementAt(messages / 2));
    }

    /// <summary>Stores messages, and then handles them. With a failing key, it has the first half of the messages, and the time ends when all others are handled.</summary>
    /// <returns>The time, and the largest growth of the live heap in MiB.</returns>
    public async Task<(TimeSpan Time, double Mebibytes)> BacklogAsync(string channel, int messages, int bytes, bool hasFailingKey = false)
    {
        var failing = hasFailingKey ? messages / 2 : 0;
        await PublishAsync(channel, messages, bytes, number => number < failing ? "bad" : $"{number % 1000}");
        var (left, done) = (messages - failing, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        var (before, most, watch) = (GC.GetTotalMemory(forceFullCollection: true), 0L, Stopwatch.StartNew());
        await using var consumer = _mesh.Consume<byte[]>(channel, Group, (_, message, _) =>
        {
            if (message.Key == "bad")
            {
                throw new TimeoutException("no database");
            }

            if (Interlocked.Decrement(ref left) == 0)
            {
                done.SetResult();
            }

            return default;
        }, new ConsumeOptions { Concurrency = 16 });
        using var samples = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (await Task.WhenAny(done.Task, samples.WaitForNextTickAsync().AsTask()) != done.Task)
        {
            most = Math.Max(most, GC.GetTotalMemory(forceFullCollection: true) - before);
        }

        return (watch.Elapsed, most / 1024.0 / 1024);
    }

    /// <summary>Returns the share of a core, in percent, that the process needs for groups without messages.</summary>
    public async Task<double> IdleAsync(int channels, TimeSpan time)
    {
        var left = channels;
        var consumers = Enumerable.Range(0, channels).Select(number => _mesh.Consume<byte[]>($"idle-{number}", Group, (_, _, _) =>
        {
            Interlocked.Decrement(ref left);
            return default;
        })).ToArray();
        await Task.WhenAll(Enumerable.Range(0, channels).Select(number => PublishAsync($"idle-{number}", 1, 1, static _ => null)));
        while (Volatile.Read(ref left) > 0)
        {
            await Task.Delay(100);
        }

        // Partitions count as busy for a while after a message.
        await Task.Delay(TimeSpan.FromSeconds(25));
        var before = Environment.CpuUsage.TotalTime;
        await Task.Delay(time);
        var used = Environment.CpuUsage.TotalTime - before;
        await Task.WhenAll(consumers.Select(static consumer => consumer.DisposeAsync().AsTask()));
        return 100 * used / time;
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    private async Task PublishAsync(string channel, int messages, int bytes, Func<int, string?> key)
    {
        var payload = new byte[bytes];
        foreach (var batch in Enumerable.Range(0, messages).Chunk(Math.Clamp(4 * 1024 * 1024 / bytes, 1, 4096)))
        {
            var receipts = await Task.WhenAll(batch.Select(number => _mesh.PublishAsync(channel, payload, new SendOptions(OrderingKey: key(number))).AsTask()));
            if (Array.Find(receipts, static receipt => receipt.Outcome is not (SendOutcome.Persisted or SendOutcome.Queued)) is { } failed)
            {
                throw new InvalidOperationException($"A message was {failed.Outcome}: {failed.Reason}");
            }
        }
    }
}
