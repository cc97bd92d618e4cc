using System.Globalization;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;
using Chirps.Grains;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Connections.Security;
using Orleans.Placement;

namespace Chirps.Benchmarks.Streams;

/// <summary>A grain on the other silo.</summary>
public interface IOtherGrain : IGrainWithIntegerKey
{
    [AlwaysInterleave]
    Task<int> Answer(int value);
}

/// <summary>Is activated on the silo that calls it first.</summary>
[PreferLocalPlacement]
public sealed class OtherGrain : Grain, IOtherGrain
{
    public Task<int> Answer(int value) => Task.FromResult(value);
}

/// <summary>A cluster of two silos, one in this process and one in another. They are connected over the mesh, or over TCP with mutual TLS.</summary>
internal sealed class OrleansPair : IAsyncDisposable
{
    public const int Grains = 64;

    private const string Mesh = "mesh";
    private const string Tcp = "tcp";

    private readonly IHost _host;

    private OrleansPair(IHost host, ChildProcess other) => (_host, Other) = (host, other);

    /// <summary>The process with the grains.</summary>
    public ChildProcess Other { get; }

    public static async Task<OrleansPair> StartAsync(string directory, bool isOverMesh)
    {
        var (way, port) = (isOverMesh ? Mesh : Tcp, FreePort.Take());
        var host = await StartSiloAsync(directory, way, Certificates.Client, port, port, []);
        string[] seeds = isOverMesh ? [host.Services.GetRequiredService<IMesh>().Self.Address] : [];
        return new OrleansPair(host, await ChildProcess.StartAsync(["streams-silo", directory, way, port.ToString(CultureInfo.InvariantCulture), .. seeds]));
    }

    /// <summary>Runs the other process: a silo with the called grains.</summary>
    public static async Task<int> RunAsync(string directory, string way, int primary, string[] seeds)
    {
        using var host = await StartSiloAsync(directory, way, Certificates.Server, FreePort.Take(), primary, seeds);
        for (var grain = 0; grain < Grains; grain++)
        {
            _ = await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IOtherGrain>(grain).Answer(0);
        }

        await ChildProcess.ServeAsync("", static _ => Task.FromResult(Environment.CpuUsage.TotalTime.TotalMilliseconds.ToString(CultureInfo.InvariantCulture)));
        await host.StopAsync();
        return 0;
    }

    public Task CallAsync(int grain) => _host.Services.GetRequiredService<IGrainFactory>().GetGrain<IOtherGrain>(grain % Grains).Answer(grain);

    public async ValueTask DisposeAsync()
    {
        Other.Dispose();
        await _host.StopAsync();
        _host.Dispose();
    }

    private static async Task<IHost> StartSiloAsync(string directory, string way, string name, int port, int primary, string[] seeds)
    {
        var builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(port, FreePort.Take(), new IPEndPoint(IPAddress.Loopback, primary), way, way);
            if (way == Mesh)
            {
                silo.AddChirps(BenchSilo.Options(directory, $"silo-{name}", seeds)).UseChirpsNetworking(static options => options.CloseSiloPort = true);
            }
            else
            {
                var certificate = Certificates.LoadCertificate(directory, name);
                silo.UseTls(certificate, tls =>
                {
                    tls.RemoteCertificateMode = tls.ClientCertificateMode = RemoteCertificateMode.RequireCertificate;
                    tls.RemoteCertificateValidation = (remote, _, _) => IsTrusted(directory, remote);
                    tls.OnAuthenticateAsClient = static (_, client) => client.TargetHost = Certificates.Server;
                });
            }
        });
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private static bool IsTrusted(string directory, X509Certificate2 certificate)
    {
        using var chain = new X509Chain { ChainPolicy = Certificates.Policy(directory) };
        return chain.Build(certificate);
    }
}
