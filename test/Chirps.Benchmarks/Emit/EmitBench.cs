using System.Globalization;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;

namespace Chirps.Benchmarks.Emit;

/// <summary>Publish and subscribe through <see cref="IMesh"/>, with one process for each node. Node n0 sends.</summary>
internal sealed class EmitBench(double seconds) : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-emit-").FullName;
    private readonly List<ChildProcess> _nodes = [];
    private readonly GoalTable _table = new();

    private ChildProcess Sender => _nodes[0];

    public static async Task<int> RunAsync(bool quick, string[] sections)
    {
        Machine.Print();
        using var bench = new EmitBench(quick ? 1 : 3);
        await bench.GrowAsync(subscribers: 4);
        await bench._nodes[1].AskAsync("subscribe one");

        // The runtime optimizes the code while it runs, which takes seconds in each process.
        await bench.Sender.AskAsync("emit all 5");
        await Sections.RunAsync(sections, [("ways", bench.WaysAsync), ("frozen", bench.FrozenAsync), ("subscriptions", bench.SubscriptionsAsync), ("members", bench.MembersAsync)]);
        bench._table.Summary();
        return 0;
    }

    public void Dispose()
    {
        foreach (var node in _nodes)
        {
            node.Kill();
            node.Dispose();
        }

        Directory.Delete(_directory, recursive: true);
    }

    private static async Task<double[]> AskAsync(ChildProcess node, string line) => [.. (await node.AskAsync(line)).Select(static field => double.Parse(field, CultureInfo.InvariantCulture))];

    private async Task WaysAsync()
    {
        _table.Section($"Control messages of {EmitNode.PayloadBytes} bytes; processor time and packets for each copy");
        Print("SendToAsync", await MeasureAsync("send one", copies: 1));
        Print("EmitAsync, 1 of 4 has subscribed", await MeasureAsync("emit one", copies: 1));
        var emit = await MeasureAsync("emit all", copies: 4);
        Print("EmitAsync to 4", emit);
        Print("BroadcastAsync to 4", await MeasureAsync("broadcast all", copies: 4));
        _table.AtMost("allocated by EmitAsync", emit.Bytes, 200, "B");
    }

    private async Task FrozenAsync()
    {
        _table.Section("20,000 messages a second to 4 subscribers for 6 s, and then for 6 s more; the delay at a healthy one");
        await PaceAsync(time: 2);
        _table.Figure("all are healthy", await PaceAsync(time: 6));
        _nodes[4].Signal("STOP");
        _table.Figure("one is frozen", await PaceAsync(time: 6));
        _table.Figure("it is still frozen", await PaceAsync(time: 6));
        Print("a topic that it has not subscribed to", await MeasureAsync("emit one", copies: 1, _nodes[1..4]));
        _nodes[4].Signal("CONT");
    }

    private async Task SubscriptionsAsync()
    {
        _table.Section("Messages to a node with 100,000 subscriptions and 1,000 changes a second");
        var before = await MeasureAsync("emit one", copies: 1);
        await _nodes[1].AskAsync("subscribe-many 100000");
        await _nodes[1].AskAsync("change 1000");
        var during = await MeasureAsync("emit one", copies: 1);
        await _nodes[1].AskAsync("change 0");
        await _nodes[1].AskAsync("unsubscribe-many");
        var after = await MeasureAsync("emit one", copies: 1);
        Print("before", before);
        Print("with them", during);
        Print("afterwards", after);
        _table.AtLeast("rate, beside that without them", 2 * during.PerSecond / (before.PerSecond + after.PerSecond), 0.8, "times");
    }

    private async Task MembersAsync()
    {
        _table.Section("EmitAsync to more subscribers; processor time and packets for each copy");
        var results = new List<Result>();
        foreach (var subscribers in (int[])[4, 16, 29])
        {
            await GrowAsync(subscribers);
            results.Add(await MeasureAsync("emit all", subscribers));
            Print($"{subscribers} subscribers", results[^1]);
        }

        _table.AtMost("the sender's time for a copy, 29 beside 4", results[^1].SenderMicroseconds / results[0].SenderMicroseconds, 1, "times");
    }

    private async Task GrowAsync(int subscribers)
    {
        while (_nodes.Count <= subscribers)
        {
            var isSender = _nodes.Count == 0;
            _nodes.Add(await ChildProcess.StartAsync(["emit-node", _directory, $"n{_nodes.Count}", .. isSender ? [] : Sender.Fields]));
            await _nodes[^1].AskAsync(isSender ? "subscribe none" : "subscribe all");
        }
    }

    /// <summary>Returns the median of three rounds, after a warm-up.</summary>
    private async Task<Result> MeasureAsync(string command, int copies, List<ChildProcess>? receivers = null)
    {
        async Task<double> ReceiverSecondsAsync() => (await Task.WhenAll((receivers ?? _nodes[1..]).Select(static node => AskAsync(node, "usage")))).Sum(static usage => usage[0]);

        var line = string.Create(CultureInfo.InvariantCulture, $"{command} {seconds}");
        await Sender.AskAsync(line);
        var rounds = new List<Result>();
        while (rounds.Count < 3)
        {
            var before = await ReceiverSecondsAsync();
            var sent = await AskAsync(Sender, line);
            var (count, all) = (sent[0], sent[0] * copies);
            rounds.Add(new Result(count / sent[1], 1e6 * sent[2] / all, 1e6 * (await ReceiverSecondsAsync() - before) / all, sent[3] / count, sent[4] / all, sent[5]));
        }

        return rounds.OrderBy(static round => round.PerSecond).ElementAt(1);
    }

    private async Task<string> PaceAsync(int time)
    {
        var sent = await AskAsync(Sender, $"pace all 20000 {time}");
        var delays = await AskAsync(_nodes[1], $"delays {sent[0]:F0}");
        return $"p50 {delays[1]:N0} µs, p99 {delays[2]:N0} µs, {delays[0]:N0} of {sent[0]:N0} arrived; the sender's heap has {sent[1]:F0} MiB";
    }

    private void Print(string name, Result result) => _table.Figure(
        name,
        $"{result.PerSecond,9:N0} /s  sender {result.SenderMicroseconds:F2} µs  receiver "
            + $"{result.ReceiverMicroseconds:F2} µs  {result.Packets:F3} packets  {result.Bytes:N0} B a call  {result.Failed} failed");

    private sealed record Result(double PerSecond, double SenderMicroseconds, double ReceiverMicroseconds, double Bytes, double Packets, double Failed);
}
