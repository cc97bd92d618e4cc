using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using Chirps.Benchmarks.Loopback;
using Chirps.Engine.Membership;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Benchmarks.Network;

/// <summary>A node in a separate process that constantly sends small and large messages to its peer, and measures the longest time in which none of a topic was delivered.</summary>
public sealed class TalkingNode : IDisposable
{
    /// <summary>The port of every node of a lab. Bystanders have the following ones, so it is below those that the system gives to outgoing connections.</summary>
    public const int Port = 22000;

    /// <summary>Enough topics for every lane to have some; the first one has the large messages.</summary>
    private const int Topics = 10;

    private const int SmallBytes = 100;
    private const int LargeBytes = 1400;

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    private readonly ChildProcess _process;

    private TalkingNode(ChildProcess process) => _process = process;

    /// <summary>Starts a node on a host. Those of the first two hosts send messages to each other, that of the third sends none.</summary>
    /// <param name="lab">The network.</param>
    /// <param name="host">The host to run on.</param>
    /// <param name="directory">The folder with the certificates and the logs of the nodes.</param>
    /// <param name="carrier">The carrier of membership messages.</param>
    /// <param name="bystanders">The number of further members in the same process, which send no messages.</param>
    public static async Task<TalkingNode> StartAsync(NetworkLab lab, Host host, string directory, MembershipCarrier carrier = MembershipCarrier.Quic, int bystanders = 0)
    {
        ArgumentNullException.ThrowIfNull(lab);
        return new TalkingNode(await ChildProcess.StartAsync(lab.On(host), "network-node", directory, host.ToString(), carrier.ToString(), $"{bystanders}"));
    }

    /// <summary>Runs the process until its input ends: <c>mark</c> starts a new measurement, any other line only requests the figures.</summary>
    internal static async Task<int> RunAsync(string directory, string name, string carrier, string bystanders)
    {
        var host = Enum.Parse<Host>(name);
        var other = host == Host.One ? Host.Two : Host.One;
        await using var services = new ServiceCollection().AddMetrics()
            .AddLogging(logging => logging.AddProvider(new FileLogs(Path.Combine(directory, $"{host}.log"))).SetMinimumLevel(LogLevel.Debug))
            .BuildServiceProvider();
        await using var node = await StartNodeAsync(NameOf(host), Port);
        for (var number = int.Parse(bystanders, CultureInfo.InvariantCulture); number > 0; number--)
        {
            await StartNodeAsync($"bystander-{number}", Port + number); // ends with the process
        }

        var peer = MemberId.Parse(NameOf(other));
        var (sent, received) = (new Gaps(Topics), new Gaps(Topics));
        using var subscription = node.Subscribe(MeshSubscription.AllTopics);
        using var stopping = new CancellationTokenSource();
        var receiving = Task.Run(async () =>
        {
            await foreach (var message in subscription.Messages.ReadAllAsync())
            {
                received.Record(int.Parse(message.Topic, CultureInfo.InvariantCulture), Stopwatch.GetTimestamp()); // only the peer sends
                message.Dispose();
            }
        });
        var sending = Task.Run(async () =>
        {
            var payload = new byte[LargeBytes];
            for (var count = 0; host != Host.Three && !stopping.IsCancellationRequested; count++)
            {
                var topic = count % Topics;
                _ = SendAsync(payload.AsMemory(0, topic == 0 ? LargeBytes : SmallBytes), topic);
                await Task.Delay(_pause);
            }
        });

        Task<MeshNode> StartNodeAsync(string id, int port)
        {
            var options = BenchSilo.Options(directory, id, $"{NetworkLab.Address(Host.Three)}:{Port}");
            options.Mesh.ListenAddress = $"0.0.0.0:{port}";
            options.Mesh.AdvertiseAddress = $"{NetworkLab.Address(host)}:{port}";
            options.Swim.Carrier = Enum.Parse<MembershipCarrier>(carrier);
            return MeshNode.StartAsync(options, services.GetRequiredService<IMeterFactory>(), services.GetRequiredService<ILoggerFactory>(), TimeProvider.System, CancellationToken.None);
        }

        async Task SendAsync(ReadOnlyMemory<byte> payload, int topic)
        {
            if ((await node.SendAsync(peer, payload, Profile.Control, topic.ToString(CultureInfo.InvariantCulture))).Outcome == Outcome.Delivered)
            {
                sent.Record(topic, Stopwatch.GetTimestamp());
            }
        }

        await ChildProcess.ServeAsync("ready", line =>
        {
            var now = Stopwatch.GetTimestamp();
            var answer = string.Create(
                CultureInfo.InvariantCulture,
                $"{sent.Longest(now).TotalSeconds} {received.Longest(now).TotalSeconds} {node.Membership.Members.Count(member => member.Status == MemberStatus.Alive)} {AddressOf(node, peer)}");
            if (line == "mark")
            {
                sent.Begin(now);
                received.Begin(now);
            }

            return Task.FromResult(answer);
        });
        await stopping.CancelAsync();
        await sending;
        subscription.Dispose();
        await receiving;
        return 0;
    }

    /// <summary>Starts a new measurement.</summary>
    public Task MarkAsync() => _process.AskAsync("mark");

    /// <summary>Returns the figures since the last mark.</summary>
    public async Task<TalkReport> ReportAsync()
    {
        var fields = await _process.AskAsync("report");
        return new TalkReport(
            TimeSpan.FromSeconds(double.Parse(fields[0], CultureInfo.InvariantCulture)),
            TimeSpan.FromSeconds(double.Parse(fields[1], CultureInfo.InvariantCulture)),
            int.Parse(fields[2], CultureInfo.InvariantCulture),
            fields[3]);
    }

    /// <summary>Kills the process with SIGKILL, without a message to other nodes.</summary>
    public void Kill() => _process.Kill();

    /// <summary>Freezes the process with SIGSTOP, or resumes it with SIGCONT.</summary>
    public void Freeze(bool frozen) => _process.Signal(frozen ? "STOP" : "CONT");

    /// <inheritdoc />
    public void Dispose() => _process.Dispose();

    /// <summary>Returns the name of a host's node.</summary>
    public static string NameOf(Host host) => $"node-{(int)host}";

    private static string AddressOf(MeshNode node, MemberId peer) => node.Membership.TryGet(peer, out var member) ? member.Address.ToString() : "-";
}
