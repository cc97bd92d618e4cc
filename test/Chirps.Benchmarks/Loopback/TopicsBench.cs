using System.Buffers.Binary;
using System.Diagnostics;
using Chirps.Benchmarks.Transport;
using Chirps.Node;
using Orleans.Streams;

namespace Chirps.Benchmarks.Loopback;

/// <summary>The time from a send to the handler of an Orleans stream, for a topic in use: alone, and while other topics start.</summary>
internal static class TopicsBench
{
    private const string Used = "used";
    private const int PerSecond = 200;
    private const int NewPerSecond = 50;
    private const int BesideMillisecondsMax = 10;

    public static async Task RunAsync(string directory, MeshNode sender, int seconds)
    {
        await using var silo = await BenchSilo.StartAsync(directory, "topics", sender.Membership.Self.Address.ToString());
        await silo.Node.Joined;
        var taken = new List<long>();
        await SubscribeAsync(silo, Used, payload => taken.Add(Stopwatch.GetTimestamp() - BinaryPrimitives.ReadInt64LittleEndian(payload)));
        _ = await MeasureAsync(1, 0);
        _ = await MeasureAsync(1, NewPerSecond);
        var alone = await MeasureAsync(seconds, 0);
        var beside = await MeasureAsync(seconds, NewPerSecond);
        var table = new GoalTable();
        table.Section($"From a send to the handler of an Orleans stream, {PerSecond} messages a second for {seconds} s, microseconds");
        table.Figure("alone", $"p50 {alone.P50,7:F1}  p99 {alone.P99,7:F1}");
        table.Figure($"beside {NewPerSecond} new topics a second", $"p50 {beside.P50,7:F1}  p99 {beside.P99,7:F1}");
        table.AtMost("p99 beside them", beside.P99 / 1000, BesideMillisecondsMax, "ms");

        async Task<Latency> MeasureAsync(int duration, int topics)
        {
            taken.Clear();
            using var stop = new CancellationTokenSource();
            var beginning = BeginTopicsAsync(sender, silo, topics, stop.Token);
            using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / PerSecond));
            for (var sent = 0; sent < duration * PerSecond && await timer.WaitForNextTickAsync(CancellationToken.None); sent++)
            {
                var payload = new byte[64];
                BinaryPrimitives.WriteInt64LittleEndian(payload, Stopwatch.GetTimestamp());
                _ = await sender.SendAsync(silo.Node.Membership.Self.Id, payload, Profile.Control, Used, cancellationToken: CancellationToken.None);
            }

            await stop.CancelAsync();
            await beginning;
            return Latency.Of([.. taken]);
        }
    }

    /// <summary>Starts topics, each with its own subscriber and one message.</summary>
    private static async Task BeginTopicsAsync(MeshNode sender, BenchSilo silo, int perSecond, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / Math.Max(1, perSecond)));
        while (perSecond > 0 && !stop.IsCancellationRequested)
        {
            var topic = Guid.NewGuid().ToString();
            await SubscribeAsync(silo, topic, static _ => { });
            _ = await sender.SendAsync(silo.Node.Membership.Self.Id, new byte[64], Profile.Control, topic, cancellationToken: CancellationToken.None);
            _ = await timer.WaitForNextTickAsync(CancellationToken.None);
        }
    }

    private static async Task SubscribeAsync(BenchSilo silo, string topic, Action<ReadOnlySpan<byte>> handle)
        => _ = await silo.Cluster.GetStreamProvider(ChirpsStreams.Provider).GetStream<MeshMessage>(ChirpsStreams.Messages(topic)).SubscribeAsync((message, _) =>
        {
            handle(message.Payload.Span);
            return Task.CompletedTask;
        });
}
