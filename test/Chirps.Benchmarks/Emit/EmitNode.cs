using System.Diagnostics;
using System.Globalization;
using Chirps.Benchmarks.Loopback;
using Chirps.Hosting;
using Chirps.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Benchmarks.Emit;

/// <summary>The other processes of <see cref="EmitBench"/>: a node that uses <see cref="IMesh"/> and does what its input says.</summary>
internal sealed class EmitNode(IMesh mesh, MeshNode node)
{
    public const int PayloadBytes = 256;

    /// <summary>The receipts that the sender has not awaited yet.</summary>
    private const int Window = 4096;

    private readonly List<IMeshSubscription> _subscriptions = [];
    private readonly List<long> _delays = [];
    private volatile int _changesPerSecond;
    private long _changes;

    public static async Task<int> RunAsync(string directory, string name, string[] seeds)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.Services.AddChirps(new ConfigurationManager(), options =>
        {
            (options.Mesh.NodeId, options.Mesh.ListenAddress, options.Mesh.DataDirectory, options.Mesh.Seeds.Nodes) = (name, "127.0.0.1:0", directory, [.. seeds]);

            // A frozen process stays a member, which is the worst case for the sender.
            options.Swim.SuspicionMin = TimeSpan.FromMinutes(5);
        });
        using var host = builder.Build();
        await host.StartAsync();
        var mesh = host.Services.GetRequiredService<IMesh>();
        await mesh.Joined;
        await ChildProcess.ServeAsync(mesh.Self.Address, new EmitNode(mesh, host.Services.GetRequiredService<MeshNode>()).AnswerAsync);
        return 0;
    }

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static string Fields(params double[] values) => string.Join(' ', values.Select(static value => value.ToString(CultureInfo.InvariantCulture)));

    private async Task<string> AnswerAsync(string line)
    {
        var payload = new byte[PayloadBytes];
        var first = new NodeId("n1");
        return line.Split(' ') switch
        {
            ["subscribe", var topic] => await SubscribeAsync([topic]),
            ["subscribe-many", var count] => await SubscribeAsync(Enumerable.Range(0, (int)Number(count)).Select(static number => $"many.{number}")),
            ["unsubscribe-many"] => Unsubscribe(),
            ["change", var perSecond] => Change((int)Number(perSecond)),
            ["emit", var topic, var seconds] => await StreamAsync(() => mesh.EmitAsync(payload, MessageProfile.Control, topic), static one => one.IsAccepted, Number(seconds)),
            ["broadcast", var topic, var seconds] => await StreamAsync(() => mesh.BroadcastAsync(payload, MessageProfile.Control, topic), static one => one.IsAccepted, Number(seconds)),
            ["send", var topic, var seconds] => await StreamAsync(() => mesh.SendToAsync(first, payload, MessageProfile.Control, topic), static one => one.IsAccepted, Number(seconds)),
            ["pace", var topic, var perSecond, var seconds] => await PaceAsync(topic, Number(perSecond), Number(seconds)),
            ["delays", var count] => await TakeDelaysAsync((int)Number(count)),
            _ => Fields(Environment.CpuUsage.TotalTime.TotalSeconds, Interlocked.Read(ref _changes)),
        };
    }

    private async Task<string> SubscribeAsync(IEnumerable<string> topics)
    {
        _subscriptions.AddRange(topics.Select(topic => mesh.Subscribe<byte[]>(topic, Receive)));
        while (!await _subscriptions[^1].Announced)
        {
            Console.Error.WriteLine($"{mesh.Self.Id} still waits for its announcement");
        }

        // Otherwise the next measurement pays for moving the new objects into the old generation.
        GC.Collect();
        GC.Collect();
        return "";
    }

    private string Unsubscribe()
    {
        _subscriptions.FindAll(static one => one.Topic.StartsWith("many.", StringComparison.Ordinal)).ForEach(static one => one.Dispose());
        _subscriptions.RemoveAll(static one => one.Topic.StartsWith("many.", StringComparison.Ordinal));
        return "";
    }

    /// <summary>Records the delay of a message that has the time of its send. The monotonic clock is the same in all processes.</summary>
    private ValueTask Receive(byte[] payload, MeshMessage<byte[]> message, CancellationToken cancellationToken)
    {
        if (BitConverter.ToInt64(payload) is var sentAt and > 0)
        {
            lock (_delays)
            {
                _delays.Add(Stopwatch.GetTimestamp() - sentAt);
            }
        }

        return default;
    }

    /// <returns>The number of messages, and p50 and p99 of their delays in microseconds.</returns>
    private async Task<string> TakeDelaysAsync(int expected)
    {
        for (var waited = 0; waited < 500 && _delays.Count < expected; waited++)
        {
            await Task.Delay(10);
        }

        lock (_delays)
        {
            var (count, latency) = (_delays.Count, Latency.Of([.. _delays]));
            _delays.Clear();
            return Fields(count, latency.P50, latency.P99);
        }
    }

    private string Change(int perSecond)
    {
        _changesPerSecond = perSecond;
        _ = Task.Run(ChangeAsync);
        return "";
    }

    /// <summary>Begins and ends subscriptions in turn, a few at a time.</summary>
    private async Task ChangeAsync()
    {
        var (started, made) = (Stopwatch.GetTimestamp(), 0L);
        IMeshSubscription? open = null;
        while (_changesPerSecond > 0)
        {
            for (; made < Stopwatch.GetElapsedTime(started).TotalSeconds * _changesPerSecond; made++)
            {
                open?.Dispose();
                open = open is null ? mesh.Subscribe<byte[]>($"changing.{made}", Receive) : null;
                Interlocked.Increment(ref _changes);
            }

            await Task.Delay(1);
        }

        open?.Dispose();
    }

    /// <returns>Messages, seconds, processor seconds, allocated bytes, sent packets, and messages with a failure.</returns>
    private async Task<string> StreamAsync<T>(Func<ValueTask<T>> send, Func<T, bool> isAccepted, double seconds)
    {
        var open = new Queue<ValueTask<T>>(Window);
        var (count, failed) = (0L, 0L);
        var (started, processor, allocated, packets) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime, GC.GetTotalAllocatedBytes(), Packets());
        for (; count % 256 != 0 || Stopwatch.GetElapsedTime(started).TotalSeconds < seconds; count++)
        {
            if (open.Count == Window)
            {
                failed += isAccepted(await open.Dequeue()) ? 0 : 1;
            }

#pragma warning disable CA2012 // awaited one window later
            open.Enqueue(send());
#pragma warning restore CA2012
        }

        while (open.TryDequeue(out var last))
        {
            failed += isAccepted(await last) ? 0 : 1;
        }

        return Fields(
            count,
            Stopwatch.GetElapsedTime(started).TotalSeconds,
            (Environment.CpuUsage.TotalTime - processor).TotalSeconds,
            GC.GetTotalAllocatedBytes() - allocated,
            Packets() - packets,
            failed);
    }

    /// <summary>Emits at a fixed rate, and never waits for a receipt.</summary>
    /// <returns>Messages, and the managed memory at the end in MiB.</returns>
    private async Task<string> PaceAsync(string topic, double perSecond, double seconds)
    {
        var (started, count) = (Stopwatch.GetTimestamp(), 0L);
        while (count < perSecond * seconds)
        {
            for (; count < Math.Min(Stopwatch.GetElapsedTime(started).TotalSeconds, seconds) * perSecond; count++)
            {
                var payload = new byte[PayloadBytes];
                BitConverter.TryWriteBytes(payload, Stopwatch.GetTimestamp());
                _ = mesh.EmitAsync(payload, MessageProfile.Control, topic).AsTask();
            }

            await Task.Delay(1);
        }

        return Fields(count, GC.GetTotalMemory(forceFullCollection: true) / (double)(1 << 20));
    }

    private long Packets() => node.Membership.Members.Sum(member => node.Link(member.Id)?.Transport.PacketsSent ?? 0);
}
