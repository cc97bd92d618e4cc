using System.Globalization;
using System.Net;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;
using Chirps.Grains;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace Chirps.Benchmarks.Clusters;

/// <summary>Starts the silos and the client of <see cref="ClustersBench"/>. Grains can be called over the mesh, and by an Orleans client with TLS.</summary>
internal static class ClustersSilo
{
    /// <summary>Runs a silo of the called cluster until the standard input ends.</summary>
    public static async Task<int> RunAsync(string directory, string name, string seed, int port, int gateway, int primary)
    {
        using var host = await StartAsync(directory, "eu", name, seed, port, gateway, primary);
        await ChildProcess.ServeAsync(
            host.Services.GetRequiredService<MeshNode>().Membership.Self.Address.ToString(),
            static _ => Task.FromResult(Environment.CpuUsage.TotalTime.TotalMilliseconds.ToString(CultureInfo.InvariantCulture)));
        return 0;
    }

    public static async Task<IHost> StartAsync(string directory, string cluster, string name, string seed, int port, int gateway, int primary)
    {
        var builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(port, gateway, new IPEndPoint(IPAddress.Loopback, primary), "bench", cluster);
            silo.UseTls(Certificates.LoadCertificate(directory, Certificates.Server), Trust);
            silo.AddChirps(BenchSilo.Options(directory, name, seed.Length == 0 ? [] : [seed])).AddChirpsClusters(static clusters => clusters.Open<IEchoGrain>());
        });
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    /// <summary>Starts an ordinary Orleans client of the called cluster.</summary>
    public static async Task<IHost> StartClientAsync(params int[] gateways)
    {
        var builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.UseOrleansClient(client =>
        {
            client.UseStaticClustering([.. gateways.Select(static gateway => new IPEndPoint(IPAddress.Loopback, gateway))]);
            client.Configure<ClusterOptions>(static options => (options.ClusterId, options.ServiceId) = ("eu", "bench"));
            client.UseTls(Trust);
        });
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    /// <summary>Encrypts without validating certificates. Validation happens once for each connection, so it does not affect the figures.</summary>
    private static void Trust(Orleans.Connections.Security.TlsOptions options)
    {
        options.RemoteCertificateMode = RemoteCertificateMode.AllowCertificate;
        options.RemoteCertificateValidation = static (_, _, _) => true;
        options.OnAuthenticateAsClient = static (_, tls) => tls.TargetHost = Certificates.Server;
    }
}
