using System.Diagnostics;
using System.Globalization;
using System.Net;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Network;
using Chirps.Benchmarks.Transport;
using Chirps.Hosting;
using Chirps.Node;
using Greetings;
using Grpc.Net.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Benchmarks.Streams;

/// <summary>Compares byte streams, and protocols on top of them, with TCP with TLS to the same process, in alternating rounds.</summary>
internal static class StreamsBench
{
    private const string Server = "server";

    private static readonly string[] _requestSections = ["http1", "http2", "grpc", "bulk"];

    /// <summary>How long a node pauses, and how long the streams of a dead one may last.</summary>
    private const int PauseSeconds = 2;
    private const int EndSecondsMax = 3;

    /// <summary>How much longer a message may take beside bulk data than alone.</summary>
    private const double DelayMax = 1.2;

    /// <summary>Many short rounds, because the speed of a shared machine changes within seconds, and the first rounds still compile.</summary>
    private const int ComparedRounds = 41;

    public static async Task<int> RunAsync(bool quick, params string[] sections)
    {
        Machine.Print();
        var table = new GoalTable();
        var directory = Directory.CreateTempSubdirectory("chirps-streams-").FullName;
        Certificates.Create(directory);
        try
        {
            using var server = await ChildProcess.StartAsync("streams-node", directory, Server, "");
            using var host = await StartAsync(BenchSilo.Options(directory, "client", server.Fields[0]));
            var mesh = host.Services.GetRequiredService<IMesh>();
            await mesh.Joined;
            await Sections.RunAsync(sections,
            [
                ("messages", () => MessagesAsync(table, mesh, quick ? 3 : 7)),
                ("failures", () => FailuresAsync(table, mesh, directory, quick ? 2 : 5)),
                ("links", () => LinksAsync(table, directory)),
                ("silos", () => OrleansAsync(table, directory, quick)),
                .. _requestSections.Select(section => (section, (Func<Task>)(() => RequestsAsync(section, table, mesh, directory, server, quick)))),
            ]);
            await host.StopAsync();
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }

        table.Summary();
        return 0;
    }

    /// <summary>Measures the time to the receipt of a Control message, alone and beside a stream at full speed.</summary>
    private static async Task MessagesAsync(GoalTable table, IMesh mesh, int rounds)
    {
        var node = new NodeId(Server);
        var piece = new byte[64 * 1024];
        (string Name, Func<CancellationToken, Task>? Bulk)[] ways =
        [
            ("alone", null),
            ("beside a stream that receives", async stop =>
            {
                await using var stream = await mesh.OpenStreamAsync(node, "source", stop);
                await MoveAsync(stream, () => stream.ReadAsync(piece, stop).AsTask(), stop);
            }),
            ("beside a stream that sends", async stop =>
            {
                await using var stream = await mesh.OpenStreamAsync(node, "sink", stop);
                await MoveAsync(stream, () => stream.WriteAsync(piece, stop).AsTask(), stop);
            }),
            ("beside bulk on another lane", async stop =>
            {
                var sends = new Queue<Task>();
                while (!stop.IsCancellationRequested)
                {
                    sends.Enqueue(mesh.SendToAsync(node, piece, MessageProfile.Control, StreamsNode.Topic, new SendOptions { Lane = 1 }, CancellationToken.None).AsTask());
                    if (sends.Count == 16)
                    {
                        await sends.Dequeue();
                    }
                }

                await Task.WhenAll(sends);
            }),
        ];
        await PingAsync(mesh, node);
        var results = await Rounds.TakeTurns([.. ways.Select(way => (Func<Task<Latency>>)(async () =>
        {
            using var stop = new CancellationTokenSource();
            var moving = way.Bulk is { } bulk ? Task.Run(() => bulk(stop.Token)) : Task.CompletedTask;
            await Task.Delay(100);
            var latency = await PingAsync(mesh, node);
            await stop.CancelAsync();
            await moving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return latency;
        }))], rounds);
        table.Section("A Control message and its receipt, p50 / p99");
        var medians = results.Select(static result => Latency.Median(result)).ToArray();
        for (var index = 0; index < ways.Length; index++)
        {
            table.Figure(ways[index].Name, $"{medians[index].P50 / 1000:F2} / {medians[index].P99 / 1000:F2} ms");
        }

        table.AtMost("beside a stream that receives, against alone", medians[1].P50 / medians[0].P50, DelayMax, "times");
        table.AtMost("beside a stream that sends, against alone", medians[2].P50 / medians[0].P50, DelayMax, "times");
    }

    /// <summary>Pauses nodes, then kills them, while streams to them are idle and busy.</summary>
    private static async Task FailuresAsync(GoalTable table, IMesh mesh, string directory, int rounds)
    {
        table.Section($"Streams of nodes that pause for {PauseSeconds} s, and are killed afterwards");
        var (ends, verdicts) = (new List<double>(), new List<double>());
        for (var round = 0; round < rounds; round++)
        {
            var name = new NodeId($"victim-{round}");
            using var victim = await ChildProcess.StartAsync("streams-node", directory, name.Value, mesh.Self.Address);
            while (!mesh.Members.Any(member => member.Id == name))
            {
                await Task.Delay(10);
            }

            await using var idle = await mesh.OpenStreamAsync(name, "echo");
            await using var busy = await mesh.OpenStreamAsync(name, "source");
            var reading = Task.Run(() => busy.CopyToAsync(Stream.Null));
            victim.Signal("STOP");
            await Task.Delay(TimeSpan.FromSeconds(PauseSeconds));
            victim.Signal("CONT");
            await idle.WriteAsync(new byte[1]);
            await idle.ReadExactlyAsync(new byte[1]);
            await Task.Delay(TimeSpan.FromSeconds(2)); // until the mesh considers the member alive again

            victim.Kill();
            var watch = Stopwatch.StartNew();
            var verdict = Task.Run(async () =>
            {
                while (mesh.Members.Single(member => member.Id == name).State != MemberState.Dead)
                {
                    await Task.Delay(10);
                }

                return watch.Elapsed.TotalSeconds;
            });
            foreach (var ending in (Task[])[reading, idle.ReadAsync(new byte[1]).AsTask()])
            {
                await ending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                ends.Add(watch.Elapsed.TotalSeconds);
            }

            verdicts.Add(await verdict);
        }

        table.Figure("streams that continued after the pause", $"{ends.Count} of {ends.Count}"); // a stream that did not continue would have thrown
        table.Figure("killed node declared dead after, longest", $"{verdicts.Max():F2} s");
        table.AtMost("streams of the killed node ended after, longest", ends.Max(), EndSecondsMax, "s");
    }

    /// <summary>Sends bulk data to nodes behind long and lossy links.</summary>
    private static async Task LinksAsync(GoalTable table, string directory)
    {
        (string Name, LinkShape Shape, double Goal)[] links =
        [
            ("50 MB/s, 200 ms of round trip", new LinkShape(50, TimeSpan.FromMilliseconds(200), QueueBytes: 4_000_000), 35),
            ("25 MB/s, 10 ms, 1 % lost", new LinkShape(25, TimeSpan.FromMilliseconds(10), QueueBytes: 500_000, Loss: 0.01), 15),
        ];
        table.Section("One stream over a link, seconds 9 to 14");
        foreach (var (name, shape, goal) in links)
        {
            // Each node is reached through a relay, because either may dial.
            var (here, there) = (new IPEndPoint(IPAddress.Loopback, DemoTools.FreePort.Take()), new IPEndPoint(IPAddress.Loopback, DemoTools.FreePort.Take()));
            using var toHere = new LinkRelay(here, shape, seed: 1);
            using var toThere = new LinkRelay(there, shape, seed: 2);
            var options = BenchSilo.Options(directory, $"near-{shape.MegabytesPerSecond}");
            (options.Mesh.ListenAddress, options.Mesh.AdvertiseAddress) = (here.ToString(), toHere.EndPoint.ToString());
            using var host = await StartAsync(options);
            var mesh = host.Services.GetRequiredService<IMesh>();
            var node = new NodeId($"far-{shape.MegabytesPerSecond}");
            using var far = await ChildProcess.StartAsync("streams-node", directory, node.Value, toHere.EndPoint.ToString(), there.ToString(), toThere.EndPoint.ToString());
            while (!mesh.Members.Any(member => member.Id == node))
            {
                await Task.Delay(10);
            }

            await using var stream = await mesh.OpenStreamAsync(node, "sink");
            var piece = new byte[64 * 1024];
            async Task<double> SendAsync(TimeSpan time)
            {
                var (watch, sent) = (Stopwatch.StartNew(), 0L);
                for (; watch.Elapsed < time; sent += piece.Length)
                {
                    await stream.WriteAsync(piece);
                }

                return sent / 1e6 / watch.Elapsed.TotalSeconds;
            }

            _ = await SendAsync(TimeSpan.FromSeconds(8));
            table.AtLeast(name, await SendAsync(TimeSpan.FromSeconds(6)), goal, "MB/s");
            stream.Abort(0);
            await host.StopAsync();
        }
    }

    private static async Task<IHost> StartAsync(MeshOptions options)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddChirps(options);
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private static async Task MoveAsync(MeshStream stream, Func<Task> move, CancellationToken stop)
    {
        try
        {
            while (!stop.IsCancellationRequested)
            {
                await move();
            }
        }
        finally
        {
            stream.Abort(0);
        }
    }

    private static async Task<Latency> PingAsync(IMesh mesh, NodeId node)
    {
        var ticks = new long[400];
        for (var index = 0; index < ticks.Length; index++)
        {
            var start = Stopwatch.GetTimestamp();
            await mesh.SendToAsync(node, Array.Empty<byte>(), MessageProfile.Control, StreamsNode.Topic, new SendOptions { Lane = 0 });
            ticks[index] = Stopwatch.GetTimestamp() - start;
            await Task.Delay(1);
        }

        return Latency.Of(ticks);
    }

    private static async Task RequestsAsync(string section, GoalTable table, IMesh mesh, string directory, ChildProcess server, bool quick)
    {
        using var overMesh = new Way($"http://{Server}", () => mesh.CreateHandler("api"));
        using var overTcp = new Way($"https://localhost:{server.Fields[1]}", () => new SocketsHttpHandler { SslOptions = TlsEnds.ClientOptions(directory) });
        var requests = quick ? 5_000 : 20_000;
        var bytes = quick ? 128L << 20 : 256L << 20;
        (string Section, string Name, string Unit, Func<Way, Task<double>> Run)[] cases =
        [
            ("http1", "HTTP/1.1, one at a time", "/s", way => CallAsync(requests / 10, 1, () => way.Http1.GetStringAsync("/version"))),
            ("http1", "HTTP/1.1, 32 at a time", "/s", way => CallAsync(requests, 32, () => way.Http1.GetStringAsync("/version"))),
            ("http2", "HTTP/2, one at a time", "/s", way => CallAsync(requests / 10, 1, () => way.Http2.GetStringAsync("/version"))),
            ("http2", "HTTP/2, 32 at a time", "/s", way => CallAsync(requests, 32, () => way.Http2.GetStringAsync("/version"))),
            ("grpc", "gRPC, one at a time", "/s", way => CallAsync(requests / 10, 1, () => way.Rpc.GreetAsync(new Greeting { Text = "x" }).ResponseAsync)),
            ("grpc", "gRPC, 32 at a time", "/s", way => CallAsync(requests, 32, () => way.Rpc.GreetAsync(new Greeting { Text = "x" }).ResponseAsync)),
            ("bulk", "download over HTTP/1.1", "MB/s", way => DownloadAsync(way.Http1, bytes)),
            ("bulk", "upload over HTTP/1.1", "MB/s", way => UploadAsync(way.Http1, bytes)),
            ("bulk", "download over HTTP/2", "MB/s", way => DownloadAsync(way.Http2, bytes)),
        ];
        table.Section($"Over the mesh, against TCP with mutual TLS ({section})");
        foreach (var (_, name, unit, run) in cases.Where(one => one.Section == section))
        {
            await CompareAsync(table, name, unit, quick, (() => run(overMesh), server), (() => run(overTcp), server));
        }
    }

    /// <summary>Calls from one silo to a grain of another one.</summary>
    private static async Task OrleansAsync(GoalTable table, string directory, bool quick)
    {
        await using var overMesh = await OrleansPair.StartAsync(directory, isOverMesh: true);
        await using var overTcp = await OrleansPair.StartAsync(directory, isOverMesh: false);
        table.Section("Calls between silos over the mesh, against TCP with mutual TLS (orleans)");
        foreach (var (name, count, atATime) in new[] { ("one at a time", 3_000, 1), ("64 at a time", 50_000, OrleansPair.Grains) })
        {
            await CompareAsync(table, name, "/s", quick, (() => CallAsync(overMesh), overMesh.Other), (() => CallAsync(overTcp), overTcp.Other));

            Task<double> CallAsync(OrleansPair pair)
            {
                var number = 0;
                return StreamsBench.CallAsync(count, atATime, () => pair.CallAsync(Interlocked.Increment(ref number)));
            }
        }
    }

    /// <summary>Runs a case over the mesh and over TCP in turn.</summary>
    private static async Task CompareAsync(
        GoalTable table,
        string name,
        string unit,
        bool quick,
        (Func<Task<double>> Run, ChildProcess Server) overMesh,
        (Func<Task<double>> Run, ChildProcess Server) overTcp)
    {
        await overMesh.Run();
        await overTcp.Run();
        var results = await Rounds.TakeTurns([() => MeasureAsync(overMesh), () => MeasureAsync(overTcp)], quick ? 3 : ComparedRounds);
        var (own, other) = (results[0], results[1]);
        table.AtLeast(name, Rounds.Median(own.Zip(other, static (a, b) => a.Speed / b.Speed)), 1, "times");
        table.Figure(
            "",
            $"{Median(own, static one => one.Speed)} {unit}, TCP {Median(other, static one => one.Speed)} {unit}; "
                + $"{Median(own, static one => one.Processor)} ms, TCP {Median(other, static one => one.Processor)} ms of processor time");

        // The processor time of both processes depends less on other programs than the elapsed time.
        static async Task<(double Speed, double Processor)> MeasureAsync((Func<Task<double>> Run, ChildProcess Server) way)
        {
            var before = await ProcessorAsync(way.Server);
            return (await way.Run(), await ProcessorAsync(way.Server) - before);
        }
    }

    private static string Median(IEnumerable<(double Speed, double Processor)> results, Func<(double Speed, double Processor), double> value)
        => Rounds.Median(results.Select(value)).ToString("F0", CultureInfo.InvariantCulture);

    private static async Task<double> ProcessorAsync(ChildProcess server)
        => Environment.CpuUsage.TotalTime.TotalMilliseconds + double.Parse((await server.AskAsync())[0], CultureInfo.InvariantCulture);

    private static async Task<double> CallAsync(int count, int atATime, Func<Task> call)
    {
        var watch = Stopwatch.StartNew();
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = atATime }, async (_, _) => await call());
        return count / watch.Elapsed.TotalSeconds;
    }

    private static async Task<double> DownloadAsync(HttpClient http, long bytes)
    {
        var watch = Stopwatch.StartNew();
        await using var body = await http.GetStreamAsync($"/bytes/{bytes}");
        var buffer = new byte[64 * 1024];
        long received = 0;
        for (int read; (read = await body.ReadAsync(buffer)) > 0; received += read)
        {
        }

        return Speed(bytes, received, watch);
    }

    private static async Task<double> UploadAsync(HttpClient http, long bytes)
    {
        var watch = Stopwatch.StartNew();
        using var response = await http.PostAsync("/bytes", new Zeros(bytes));
        return Speed(bytes, long.Parse(await response.Content.ReadAsStringAsync(), null), watch);
    }

    private static double Speed(long bytes, long arrived, Stopwatch watch)
        => arrived == bytes ? bytes / 1e6 / watch.Elapsed.TotalSeconds : throw new InvalidOperationException($"{arrived} of {bytes} bytes have arrived.");

    /// <summary>The clients for one transport. They share no connections.</summary>
    private sealed class Way(string address, Func<SocketsHttpHandler> handler) : IDisposable
    {
        private readonly GrpcChannel _channel = GrpcChannel.ForAddress(address, new GrpcChannelOptions { HttpHandler = handler(), DisposeHttpClient = true });

        public HttpClient Http1 { get; } = new(handler()) { BaseAddress = new Uri(address) };

        public HttpClient Http2 { get; } = new(handler())
        {
            BaseAddress = new Uri(address),
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

        public Greeter.GreeterClient Rpc => new(_channel);

        public void Dispose()
        {
            Http1.Dispose();
            Http2.Dispose();
            _channel.Dispose();
        }
    }

    private sealed class Zeros(long bytes) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            var piece = new byte[64 * 1024];
            for (var left = bytes; left > 0; left -= piece.Length)
            {
                await stream.WriteAsync(piece.AsMemory(0, (int)Math.Min(left, piece.Length)));
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = bytes;
            return true;
        }
    }
}
