using System.Net;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Network;
using Chirps.Grains;
using Chirps.Node.Credentials;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization;
using Host = Chirps.Benchmarks.Network.Host;

namespace Chirps.Benchmarks.Halves;

/// <summary>One of the four silos, in a separate process: two run on the first host of a <see cref="NetworkLab"/>, two on the second.</summary>
internal sealed class HalvesSilo : IDisposable
{
    /// <summary>The number of silos.</summary>
    public const int Count = 4;

    private const int SiloPort = 11111;
    private const int NodePort = 42000;

    private readonly ChildProcess _process;

    private HalvesSilo(ChildProcess process, int number) => (_process, Number) = (process, number);

    /// <summary>The number of this silo, from 0.</summary>
    public int Number { get; }

    /// <summary>The last report of the silo.</summary>
    public SiloReport Report { get; private set; } = new(0, 0, 0, 0, []);

    /// <summary>Starts a silo and waits until it is active.</summary>
    public static async Task<HalvesSilo> StartAsync(NetworkLab lab, string directory, int number, HalvesKind kind, HalvesTable table)
    {
        // A silo that terminates itself logs the reason at length.
        string[] quiet = ["sh", "-c", $"exec \"$@\" 2>>{directory}/errors-{number}.txt", "sh"];
        return new HalvesSilo(await ChildProcess.StartAsync([.. lab.On(HostOf(number)), .. quiet], "halves-silo", directory, $"{number}", $"{kind}", $"{table}"), number);
    }

    /// <summary>Returns the host on which a silo runs.</summary>
    public static Host HostOf(int number) => number < Count / 2 ? Host.One : Host.Two;

    /// <summary>Runs the process until its input ends: <c>begin</c> and <c>end</c> control the calls, any other line only requests the figures.</summary>
    public static async Task<int> RunAsync(string directory, int number, HalvesKind kind, HalvesTable table)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.AddProvider(new FileLogs(Path.Combine(directory, $"silo-{number}.log"))).SetMinimumLevel(LogLevel.Information);
        builder.UseOrleans(silo =>
        {
            var primary = SiloEndpoint(0);
            if (table == HalvesTable.FirstSilo)
            {
                silo.UseDevelopmentClustering(primary);
            }
            else
            {
                silo.Services.AddSingleton<IMembershipTable>(services => new FileMembershipTable(Path.Combine(directory, "table"), services.GetRequiredService<Serializer>()));
            }

            var own = SiloEndpoint(number);
            silo.Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = ("halves", "halves"));
            silo.ConfigureEndpoints(own.Address, own.Port, 0, listenOnAnyHostAddress: true);
            if (kind == HalvesKind.Chirps)
            {
                var options = BenchSilo.Options(directory, $"silo-{number}", [.. Enumerable.Range(0, Count).Where(other => other != number).Select(static other => $"{NodeEndpoint(other)}")]);
                options.Mesh.ListenAddress = $"0.0.0.0:{NodeEndpoint(number).Port}";
                options.Mesh.AdvertiseAddress = $"{NodeEndpoint(number)}";
                var tls = AuthorityStore.At(Path.Combine(directory, "certs")).IssueFiles(options.Mesh.Cluster, options.Mesh.NodeId);
                (options.Tls.CertPath, options.Tls.KeyPath, options.Tls.CaPath) = (tls.CertPath, tls.KeyPath, tls.CaPath);
                silo.AddChirps(options).UseChirpsFailover();
            }
        });
        using var host = builder.Build();
        await host.StartAsync();
        var membership = host.Services.GetRequiredService<IClusterMembershipService>();
        var calls = new GrainCalls(host.Services.GetRequiredService<IGrainFactory>());
        await ChildProcess.ServeAsync("ready", async line =>
        {
            await (line switch
            {
                "begin" => calls.BeginAsync(),
                "end" => calls.EndAsync(),
                _ => Task.CompletedTask,
            });
            var members = membership.CurrentSnapshot.Members;
            var (made, failed, lastFailed) = calls.Figures;
            var dead = Enumerable.Range(0, Count).Where(other => members.Any(member => member.Value.Status == SiloStatus.Dead && member.Key.Endpoint.Equals(SiloEndpoint(other))));
            return string.Join(' ', [made, failed, lastFailed, members.Count(static member => member.Value.Status == SiloStatus.Active), .. dead]);
        });
        return 0;
    }

    /// <summary>Sends a line to the silo, and stores its report.</summary>
    /// <returns>Whether the silo is still running.</returns>
    public async Task<bool> AskAsync(string line = "")
    {
        try
        {
            var fields = (await _process.AskAsync(line)).Select(static field => long.Parse(field, null)).ToArray();
            Report = new SiloReport(fields[0], fields[1], fields[2], (int)fields[3], [.. fields[4..].Select(static number => (int)number)]);
            return true;
        }
        catch (Exception exception) when (exception is InvalidOperationException or IOException)
        {
            return false;
        }
    }

    /// <summary>Kills the silo: a graceful stop is not measured here.</summary>
    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
    }

    private static IPEndPoint SiloEndpoint(int number) => Endpoint(SiloPort, number);

    private static IPEndPoint NodeEndpoint(int number) => Endpoint(NodePort, number);

    private static IPEndPoint Endpoint(int port, int number) => new(IPAddress.Parse(NetworkLab.Address(HostOf(number))), port + number);
}
