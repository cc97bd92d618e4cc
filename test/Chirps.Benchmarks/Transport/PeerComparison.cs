using System.Globalization;
using System.Net;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Network;

namespace Chirps.Benchmarks.Transport;

/// <summary>Compares Chirps.Quic with other QUIC libraries and with TLS over TCP, in alternating rounds.</summary>
/// <remarks><c>test/peers/quic/build.sh</c> builds the programs of the others.</remarks>
internal static class PeerComparison
{
    private const int RoundCount = 3;
    private const int EthernetPayload = 1452;
    private const int LoopbackPayload = 4096;
    private const string Tcp = "TLS over TCP";

    /// <summary>A library that is too slow for a command is stopped after this time, and has no figure.</summary>
    private static readonly TimeSpan _commandTimeout = TimeSpan.FromSeconds(20);

    private static readonly LinkShape _link = new(25, TimeSpan.FromMilliseconds(10), QueueBytes: 500_000);

    /// <summary>The names of the files, and of the libraries in them.</summary>
    private static readonly (string File, string Title)[] _others = [("quinn", "quinn"), ("s2n", "s2n-quic"), ("go", "quic-go"), ("tls", Tcp)];

    private static readonly Figure[] _figures =
    [
        new("echo1", "64 bytes there and back, one core, µs", "rtt 20000", LessIsBetter: true, OneCore: true),
        new("echo", "64 bytes there and back, two cores, µs", "rtt 20000", LessIsBetter: true),
        new("messages", "256-byte messages one way, thousands a second", "msg 1000000"),
        new("bulk", "bulk, packets of 4,096 bytes, MB/s", "bulk 536870912"),
        new("ethernet", "bulk, packets of Ethernet's size, MB/s", "bulk 536870912", Payload: EthernetPayload),
        new("connect", "connect to the first answer, µs", "conn 100 full", LessIsBetter: true),
        new("loss1", "bulk over 25 MB/s and 10 ms, 1 % lost, MB/s", "bulk 83886080", Payload: EthernetPayload, Link: _link with { Loss = 0.01 }),
        new("loss3", "the same with 3 % lost", "bulk 83886080", Payload: EthernetPayload, Link: _link with { Loss = 0.03 }),
        new("loss10", "the same with 10 % lost", "bulk 41943040", Payload: EthernetPayload, Link: _link with { Loss = 0.1 }),
    ];

    /// <param name="names">Figures to measure; none for all.</param>
    public static async Task<int> RunAsync(IReadOnlyCollection<string> names)
    {
        Machine.Print();
        var programs = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "..", "..", "..", "peers")); // artifacts/peers
        if (_others.Select(other => Path.Combine(programs, other.File)).FirstOrDefault(static program => !File.Exists(program)) is { } missing)
        {
            await Console.Error.WriteLineAsync($"{missing} is missing. test/peers/quic/build.sh builds it, with cargo and go.");
            return 2;
        }

        var directory = Directory.CreateTempSubdirectory("chirps-peers-").FullName;
        try
        {
            Certificates.Create(directory);
            Contender[] contenders =
            [
                new Ours(directory, inline: true),
                new Ours(directory, inline: false),
                .. _others.Select(other => new Other(directory, Path.Combine(programs, other.File), other.Title)),
            ];
            var table = new GoalTable();
            foreach (var figure in _figures.Where(figure => names.Count == 0 || names.Contains(figure.Name)))
            {
                var present = contenders.Where(contender => figure.Link == null || contender.IsQuic).ToArray(); // the relay carries UDP
                var rounds = await Rounds.TakeTurns([.. present.Select(contender => (Func<Task<double>>)(() => contender.MeasureAsync(figure)))], RoundCount);
                figure.Print(table, present, [.. rounds.Select(Rounds.Median)]);
            }

            table.Summary();
            return 0;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <param name="Name">The name on the command line.</param>
    /// <param name="Title">The printed title.</param>
    /// <param name="Command">The command for the client. The first number of its answer is the figure.</param>
    /// <param name="LessIsBetter">Whether less is better, as for times.</param>
    /// <param name="OneCore">Whether both processes share one core.</param>
    /// <param name="Payload">The largest UDP payload.</param>
    /// <param name="Link">The link between the two; null for loopback alone.</param>
    private sealed record Figure(string Name, string Title, string Command, bool LessIsBetter = false, bool OneCore = false, int Payload = LoopbackPayload, LinkShape? Link = null)
    {
        /// <summary>Prints all figures, the first of which is that of Chirps.Quic, and its ratio to the best of the others.</summary>
        public void Print(GoalTable table, Contender[] contenders, double[] figures)
        {
            table.Section(Title);
            foreach (var (contender, figure) in contenders.Zip(figures))
            {
                table.Figure(contender.Title, double.IsNaN(figure) ? $"not done in {_commandTimeout.TotalSeconds} s" : $"{figure,9:N1}");
            }

            var libraries = contenders.Zip(figures).Where(static pair => pair.First is Other { IsQuic: true } && !double.IsNaN(pair.Second)).Select(static pair => pair.Second).ToArray();
            if (libraries.Length == 0)
            {
                return;
            }

            if (LessIsBetter)
            {
                table.AtMost("ours to the best other QUIC library", figures[0] / libraries.Min(), 1, "x");
            }
            else
            {
                table.AtLeast("ours to the best other QUIC library", figures[0] / libraries.Max(), 1, "x");
            }
        }
    }

    private abstract class Contender(string title)
    {
        public string Title => title;

        public bool IsQuic => title != Tcp;

        /// <summary>Measures in new processes each time, because the cores that the system assigns to them affect the figure a lot.</summary>
        /// <returns>The figure, or <see cref="double.NaN"/> after a timeout.</returns>
        public async Task<double> MeasureAsync(Figure figure)
        {
            string[] through = figure.OneCore ? ["taskset", "-c", "0"] : [];
            var (server, port) = await ServeAsync(through, figure);
            using var serving = server;
            using var relay = figure.Link == null ? null : new LinkRelay(new IPEndPoint(IPAddress.Loopback, port), figure.Link, seed: 1);
            using var client = await ConnectAsync(through, relay?.EndPoint.Port ?? port, figure);
            try
            {
                if (figure.Link == null)
                {
                    await client.AskAsync(figure.Command).WaitAsync(_commandTimeout); // warm up: lets the JIT compiler finish and the congestion windows grow
                }

                return double.Parse((await client.AskAsync(figure.Command).WaitAsync(_commandTimeout))[0], CultureInfo.InvariantCulture);
            }
            catch (TimeoutException)
            {
                return double.NaN;
            }
            finally
            {
                // The programs of the others do not exit when their input ends.
                client.Kill();
                server.Kill();
            }
        }

        protected abstract Task<(ChildProcess Process, int Port)> ServeAsync(string[] through, Figure figure);

        protected abstract Task<ChildProcess> ConnectAsync(string[] through, int port, Figure figure);
    }

    /// <param name="directory">Holds the certificates.</param>
    /// <param name="inline">Whether the client's code runs on the endpoint's thread, like that of the others; otherwise it runs on pool threads, where it may block.</param>
    private sealed class Ours(string directory, bool inline) : Contender(inline ? "Chirps.Quic" : "Chirps.Quic, asked by pool threads")
    {
        protected override async Task<(ChildProcess Process, int Port)> ServeAsync(string[] through, Figure figure)
        {
            var process = await ChildProcess.StartAsync(through, "transport-peer", directory);
            return (process, int.Parse(process.Fields[0], CultureInfo.InvariantCulture));
        }

        protected override Task<ChildProcess> ConnectAsync(string[] through, int port, Figure figure)
            => ChildProcess.StartAsync(through, "transport-client", directory, $"{port}", $"{figure.Payload}", $"{inline}");
    }

    /// <param name="directory">Holds the certificates.</param>
    /// <param name="program">The program of server and client.</param>
    /// <param name="title">The printed title.</param>
    private sealed class Other(string directory, string program, string title) : Contender(title)
    {
        /// <summary>Bytes that a sender may have waiting. With more small messages than this, some of the libraries search a long list.</summary>
        private const int SmallMessagesWaiting = 65536;

        protected override async Task<(ChildProcess Process, int Port)> ServeAsync(string[] through, Figure figure)
        {
            var process = await ChildProcess.StartProgramAsync([.. through, .. Program(figure), "server", directory, "127.0.0.1:0"], ready: "");
            return (process, int.Parse(process.Fields[0], CultureInfo.InvariantCulture));
        }

        protected override Task<ChildProcess> ConnectAsync(string[] through, int port, Figure figure)
            => ChildProcess.StartProgramAsync([.. through, .. Program(figure), "client", directory, $"127.0.0.1:{port}"], ready: "ready");

        private string[] Program(Figure figure)
        {
            string[] congestion = figure.Link == null ? [] : ["CC=bbr"];
            string[] window = figure.Name == "messages" ? [$"SND={SmallMessagesWaiting}"] : [];
            string[] settings = [$"MTU={figure.Payload}", .. congestion, .. window];
            return ["env", .. settings, program, .. Path.GetFileName(program) == "go" ? ["quic"] : Array.Empty<string>()];
        }
    }
}
