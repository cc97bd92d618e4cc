using System.Diagnostics;
using Chirps.Benchmarks.Transport;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Benchmarks.Loopback;

/// <summary>
/// Figures of the whole path between two processes on one machine, with raw UDP and TLS over TCP in the same run. The rounds
/// of all cases alternate; printed are the median round and its ratio to the baseline.
/// </summary>
internal static class LoopbackBench
{
    private const string Topic = PeerProcess.Topic;
    private const int Small = 64;
    private const int Message = 256;
    private const int Window = 4096;

    /// <summary>The number of calls after which the JIT compiler has fully optimized Orleans' call path.</summary>
    private const int WarmCalls = 600_000;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(60);

    /// <param name="quick">Fewer and shorter rounds.</param>
    /// <param name="sections">Names of the sections to run; none for all.</param>
    public static async Task<int> RunAsync(bool quick, IReadOnlyCollection<string> sections)
    {
        Machine.Print();
        var directory = Path.Combine(Path.GetTempPath(), $"chirps-bench-{Environment.ProcessId}");
        using var peer = await PeerProcess.StartAsync(directory);
        await using var silo = await BenchSilo.StartAsync(directory, "bench", peer.Mesh);
        await silo.Node.Joined;
        while (silo.Node.Membership.Members.Count < 3)
        {
            await Task.Delay(10);
        }

        var target = MemberId.Parse(PeerProcess.NodeName);
        await WarmUp(silo, target);
        int Size(int full, int ifQuick) => quick ? ifQuick : full;
        await Sections.RunAsync(sections,
        [
            ("latency", () => Latencies(silo, peer, target, rounds: Size(7, ifQuick: 3), count: Size(10_000, ifQuick: 2000))),
            ("messages", () => Throughputs(silo, peer, target, rounds: Size(5, ifQuick: 3), count: Size(1_000_000, ifQuick: 200_000))),
            ("lanes", () => LanesBench.RunAsync(silo.Node, target, count: Size(5000, ifQuick: 1000))),
            ("topics", () => TopicsBench.RunAsync(directory, silo.Node, seconds: Size(20, ifQuick: 5))),
            ("members", () => MembershipBench.RunAsync(directory, runs: Size(10, ifQuick: 3))),
        ]);
        return 0;
    }

    private static async Task WarmUp(BenchSilo silo, MemberId target)
    {
        for (var sent = 0; sent < 20_000; sent++)
        {
            await silo.Node.SendAsync(target, new byte[Small], Profile.Control, Topic);
        }

        for (var sent = 0; sent < 20_000; sent++)
        {
            await silo.Grain.SendTo(new NodeId(PeerProcess.NodeName), new byte[Small], MessageProfile.Control, Topic);
        }

        await EmptyCalls(silo, WarmCalls);

        for (var asked = 0; asked < 20_000; asked++)
        {
            await silo.Mesh.RequestAsync<byte[], byte[]>(new NodeId(PeerProcess.SiloName), new byte[Small], Topic);
        }
    }

    private static async Task Latencies(BenchSilo silo, PeerProcess peer, MemberId target, int rounds, int count)
    {
        var payload = new byte[Small];
        var grain = silo.Grain;
        var cases = new (string Name, Func<Task<Latency>> Run)[]
        {
            ("raw UDP echo", () => Baselines.UdpRoundTrips(peer.UdpPort, Small, count)),
            ("SslStream echo", () => Baselines.TlsRoundTrips(peer.TlsPort, Small, count)),
            ("Control through IMeshNode", () => Measure(count, async () => Check(await silo.Node.SendAsync(target, payload, Profile.Control, Topic)))),
            ("  with ContinuesInline", () => Measure(count, async () => Check(await silo.Node.SendAsync(target, payload, Profile.Control, Topic, new SendSettings { ContinuesInline = true })))),
            ("Control through IMeshGrain", () => Measure(count, async () => await grain.SendTo(new NodeId(PeerProcess.NodeName), payload, MessageProfile.Control, Topic))),
            ("a request through IMesh", () => Measure(count, async () => await silo.Mesh.RequestAsync<byte[], byte[]>(new NodeId(PeerProcess.SiloName), payload, Topic))),
        };
        var results = await Rounds.TakeTurns([.. cases.Select(c => c.Run)], rounds);
        Console.WriteLine();
        Console.WriteLine($"Round trip of {Small} bytes, microseconds; Control: send to acknowledgement by the peer's node ({rounds} rounds of {count})");
        var udp = Latency.Median(results[0]);
        var tls = Latency.Median(results[1]);
        for (var index = 0; index < cases.Length; index++)
        {
            var median = Latency.Median(results[index]);
            Console.WriteLine($"  {cases[index].Name,-28} p50 {median.P50,7:F1}  p99 {median.P99,7:F1}   {median.P50 / udp.P50,5:F2} x UDP  {median.P50 / tls.P50,5:F2} x SslStream");
        }
    }

    private static async Task Throughputs(BenchSilo silo, PeerProcess peer, MemberId target, int rounds, int count)
    {
        var grain = silo.Grain;
        var payload = new byte[Message];
        var cases = new (string Name, Func<Task<Throughput>> Run)[]
        {
            ("raw UDP", () => Task.FromResult(Baselines.UdpSends(peer.UdpPort, Message, count))),
            ("SslStream", () => Baselines.TlsSends(peer.TlsPort, Message, count)),
            ("Control through IMeshNode", () => Pipelined(peer, count, () => silo.Node.SendAsync(target, payload, Profile.Control, Topic), IsTaken)),
            (
                "Control through IMeshGrain",
                () => Pipelined(peer, count / 4, () => new ValueTask<SendReceipt>(grain.SendTo(new NodeId(PeerProcess.NodeName), payload, MessageProfile.Control, Topic)), IsTaken)),
            (
                "  to a stream of its silo",
                () => Pipelined(peer, count / 10, () => new ValueTask<SendReceipt>(grain.SendTo(new NodeId(PeerProcess.SiloName), payload, MessageProfile.Control, Topic)), IsTaken)),
        };
        var results = await Rounds.TakeTurns([.. cases.Select(c => c.Run), () => EmptyCalls(silo, count / 4)], rounds);
        Console.WriteLine();
        Console.WriteLine($"Messages of {Message} bytes to one peer; Control: each acknowledged, {Window} at a time ({rounds} rounds of {count})");
        var udp = Throughput.Best(results[0]);
        var tls = Throughput.Best(results[1]);
        for (var index = 0; index < cases.Length; index++)
        {
            var median = Throughput.Best(results[index]);
            Console.WriteLine(
                $"  {cases[index].Name,-28} {median.PerSecond / 1000,8:F0} k/s   {median.PerSecond / udp.PerSecond,5:F2} x UDP "
                    + $" {median.PerSecond / tls.PerSecond,5:F2} x SslStream   {median.BytesPerMessage,6:F1} B allocated per message  {median.Note}");
        }

        var (grainCalls, empty) = (Throughput.Best(results[3]), Throughput.Best(results[^1]));
        Console.WriteLine($"  {"a call to an empty grain",-28} {empty.PerSecond / 1000,8:F0} k/s   {empty.BytesPerMessage,6:F1} B allocated per call");
        var table = new GoalTable();
        table.AtLeast("IMeshGrain to the empty grain", grainCalls.PerSecond / empty.PerSecond, 0.7, "x its rate");
        table.AtMost("IMeshGrain to the empty grain", grainCalls.BytesPerMessage / empty.BytesPerMessage, 1.5, "x its bytes");
    }

    /// <summary>Calls a stateless worker that does nothing, to measure the cost of Orleans itself.</summary>
    private static async Task<Throughput> EmptyCalls(BenchSilo silo, int count)
    {
        var grain = silo.Grains.GetGrain<IEmptyGrain>("empty");
        var window = new Task<int>[Window];
        Array.Fill(window, Task.FromResult(0));
        var allocated = GC.GetTotalAllocatedBytes(precise: true);
        var watch = Stopwatch.StartNew();
        for (var sent = 0; sent < count; sent++)
        {
            await window[sent % Window];
            window[sent % Window] = grain.Answer();
        }

        await Task.WhenAll(window);
        return new Throughput(count / watch.Elapsed.TotalSeconds, (GC.GetTotalAllocatedBytes(precise: true) - allocated) / (double)count);
    }

    private static async Task<Latency> Measure(int count, Func<Task> send)
    {
        var ticks = new long[count];
        for (var round = -count / 5; round < count; round++)
        {
            var start = Stopwatch.GetTimestamp();
            await send();
            if (round >= 0)
            {
                ticks[round] = Stopwatch.GetTimestamp() - start;
            }
        }

        await Task.Yield(); // leaves the transport's thread, if the last send continued there
        return Latency.Of(ticks);
    }

    private static async Task<Throughput> Pipelined<T>(PeerProcess peer, int count, Func<ValueTask<T>> send, Func<T, bool> isTaken)
    {
        var window = new ValueTask<T>[Window];
        var taken = 0;
        var before = await peer.StateAsync();
        var allocated = GC.GetTotalAllocatedBytes(precise: true);
        var watch = Stopwatch.StartNew();
        for (var sent = 0; sent < count; sent++)
        {
            if (sent >= Window)
            {
                taken += isTaken(await window[sent % Window]) ? 1 : 0;
            }

            window[sent % Window] = send();
        }

        for (var left = 0; left < Window; left++)
        {
            taken += isTaken(await window[(count + left) % Window]) ? 1 : 0;
        }

        var seconds = watch.Elapsed.TotalSeconds;
        var bytes = (GC.GetTotalAllocatedBytes(precise: true) - allocated) / (double)count;
        var after = await peer.StateAsync();
        while (after.Received - before.Received < taken && watch.Elapsed < _timeout)
        {
            // A stream's subscriber gets a message a moment after the node has acknowledged it.
            await Task.Delay(1);
            after = await peer.StateAsync();
            seconds = watch.Elapsed.TotalSeconds;
        }

        var refused = taken == count ? "" : $", {count - taken} refused: its subscriber was full";
        return after.Received - before.Received == taken
            ? new Throughput(taken / seconds, bytes, $"{(after.Allocated - before.Allocated) / (double)count:F1} B at the peer{refused}")
            : throw new InvalidOperationException($"The peer received {after.Received - before.Received} of {taken} messages.");
    }

    /// <summary>Whether a message was accepted. A subscriber that is slower than the sender refuses some, and the sender is notified.</summary>
    private static bool IsTaken(SendResult result)
    {
        if (result.Reason == FailureReason.SubscriberFull)
        {
            return false;
        }

        Check(result);
        return true;
    }

    private static bool IsTaken(SendReceipt receipt)
        => receipt.Outcome == SendOutcome.Delivered
            || (receipt.Reason == SendFailure.SubscriberFull ? false : throw new InvalidOperationException($"A message was not delivered: {receipt}"));

    private static void Check(SendResult result)
    {
        if (result.Outcome != Outcome.Delivered)
        {
            throw new InvalidOperationException($"A message was not delivered: {result}");
        }
    }
}
