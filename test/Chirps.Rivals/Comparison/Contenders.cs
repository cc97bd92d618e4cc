using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Rivals.Workers;
using DemoTools;

namespace Chirps.Rivals.Comparison;

/// <summary>Starts the processes of the systems on free ports of loopback, and kills them when it is disposed.</summary>
/// <param name="directory">Holds certificates, data and logs.</param>
/// <param name="natsServer">The program of the NATS server.</param>
internal sealed class Contenders(string directory, string natsServer) : IDisposable
{
    private readonly List<LoggedProcess> _started = [];

    /// <summary>The folder of another build of this program. If it is set, its Chirps is the only rival.</summary>
    public static string? Baseline { get; } = Environment.GetEnvironmentVariable("CHIRPS_BASELINE");

    /// <summary>Writes the certificate that NATS and gRPC use.</summary>
    public static void CreateCertificate(string directory)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256).CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllText(Path.Combine(directory, "tls.crt"), certificate.ExportCertificatePem());
        File.WriteAllText(Path.Combine(directory, "tls.key"), key.ExportPkcs8PrivateKeyPem());
    }

    /// <summary>Starts a system without servers, from this build or from another one.</summary>
    public Task<Contender> StartAsync(string name, string system, string variant, int workers, string? build = null) => StartAsync(name, system, variant, workers, TakePorts(workers), [], build);

    /// <summary>Starts Chirps, and then its rivals or the <see cref="Baseline"/>.</summary>
    public async Task<Contender[]> StartChirpsAndAsync(string system, string variant, int workers, Func<Task<Contender[]>> rivals) =>
    [
        await StartAsync("Chirps", system, variant, workers),
        .. Baseline is null ? await rivals() : [await StartAsync("baseline", system, variant, workers, Baseline)],
    ];

    public Task<Contender> StartNatsAsync(string name, bool usesTls, int workers)
    {
        var port = FreePort.Take();
        return StartAsync(name, "nats", usesTls ? "tls" : "plain", workers, [port], [StartServer(port, TlsSetting(usesTls))]);
    }

    public Task<Contender> StartJetStreamAsync(string name, int servers, bool syncs, bool usesTls = false)
    {
        var (ports, routePorts) = (TakePorts(servers), TakePorts(servers));
        var routes = string.Join(", ", routePorts.Select(static port => $"'nats://127.0.0.1:{port}'"));
        var sync = syncs ? ", sync_interval: always" : "";
        return StartAsync(name, "nats", usesTls ? "tls" : "plain", workers: 2, ports, [.. ports.Zip(routePorts, Start)]);

        LoggedProcess Start(int port, int routePort) => StartServer(
            port,
            TlsSetting(usesTls),
            $"jetstream {{ store_dir: '{directory}/jetstream-{port}', max_file_store: 10GB{sync} }}",
            servers == 1 ? "" : $"cluster {{ name: c{ports[0]}, listen: '127.0.0.1:{routePort}', routes: [{routes}] }}");
    }

    public Task<Contender> StartNatsSiloAsync(string name)
    {
        var port = FreePort.Take();
        return StartAsync(name, "silo", "nats", workers: 1, [port], [StartServer(port, $"jetstream {{ store_dir: '{directory}/jetstream-{port}' }}")]);
    }

    /// <summary>Starts three instances of a hub, on Redis if its program is given. The port after theirs is that of Redis, or of the mesh's seed.</summary>
    public Task<Contender> StartHubsAsync(string name, string? redisServer)
    {
        var ports = TakePorts(HubInstance.Count + 1);
        if (redisServer is null)
        {
            return StartAsync(name, "hub", "chirps", HubInstance.Count, ports, []);
        }

        var server = Start($"server-{ports[^1]}", redisServer, ["--bind", "127.0.0.1", "--port", $"{ports[^1]}", "--save", ""]);
        return StartAsync(name, "hub", "redis", HubInstance.Count, ports, [server]);
    }

    public void Dispose() => _started.ForEach(static process => process.Dispose());

    private static int[] TakePorts(int count) => [.. Enumerable.Range(0, count).Select(static _ => FreePort.Take())];

    private async Task<Contender> StartAsync(string name, string system, string variant, int workers, int[] ports, LoggedProcess[] servers, string? build = null)
    {
        var program = Path.GetFullPath(Path.Combine(build ?? AppContext.BaseDirectory, Path.GetFileName(typeof(Contenders).Assembly.Location)));
        var started = Enumerable.Range(0, workers)
            .Select(index => Start($"{system}-{ports[0]}-{index}", "dotnet", [program, "worker", .. new WorkerSettings(system, variant, index, directory, ports).ToArguments()]))
            .ToArray();
        await Task.WhenAll(started.Select(static worker => worker.NextAnswerAsync()));
        return new Contender(name, started, servers);
    }

    private string TlsSetting(bool usesTls) => usesTls ? $"tls {{ cert_file: '{directory}/tls.crt', key_file: '{directory}/tls.key' }}" : "";

    private LoggedProcess StartServer(int port, params string[] settings)
    {
        var file = Path.Combine(directory, $"nats-{port}.conf");
        File.WriteAllLines(file, [$"server_name: s{port}", $"listen: '127.0.0.1:{port}'", .. settings]);
        return Start($"server-{port}", natsServer, ["-c", file]);
    }

    private LoggedProcess Start(string name, string program, string[] arguments)
    {
        _started.Add(new LoggedProcess(Path.Combine(directory, $"{name}.log"), program, arguments));
        return _started[^1];
    }
}
