using System.Net;
using Chirps.Node;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace Chirps.Testing;

/// <summary>Isolates the silo of an application that a <c>WebApplicationFactory</c> starts.</summary>
public static class TestSiloExtensions
{
    /// <summary>Does what <see cref="TestNodeExtensions.UseChirpsTestNode(IWebHostBuilder, Action{MeshOptions})"/> does, and gives the silo free ports on loopback.</summary>
    /// <inheritdoc cref="TestNodeExtensions.UseChirpsTestNode(IWebHostBuilder, Action{MeshOptions})" path="/param" />
    public static IWebHostBuilder UseChirpsTestSilo(this IWebHostBuilder builder, Action<MeshOptions>? configure = null)
        => UseFreePorts(builder.UseChirpsTestNode(configure));

    /// <summary>The same with the channels in the test's database, in a schema that no other test uses.</summary>
    /// <inheritdoc cref="TestNodeExtensions.UseChirpsTestNode(IWebHostBuilder, string, Action{MeshOptions})" path="/param" />
    public static IWebHostBuilder UseChirpsTestSilo(this IWebHostBuilder builder, string database, Action<MeshOptions>? configure = null)
        => UseFreePorts(builder.UseChirpsTestNode(database, configure));

    private static IWebHostBuilder UseFreePorts(IWebHostBuilder builder)
        => builder.ConfigureServices(static services =>
        {
            services.AddSingleton<SiloPorts>();
            services.AddOptions<EndpointOptions>().PostConfigure<SiloPorts>(static (endpoints, ports) => ports.Apply(endpoints));
            services.AddOptions<DevelopmentClusterMembershipOptions>().PostConfigure<IOptions<EndpointOptions>>(
                static (cluster, endpoints) => cluster.PrimarySiloEndpoint = new IPEndPoint(IPAddress.Loopback, endpoints.Value.SiloPort));
        });

    /// <summary>Reserves two ports against other tests, also those of other processes. Orleans cannot listen on port 0.</summary>
    private sealed class SiloPorts : IDisposable
    {
        private readonly TestClusterPortAllocator _allocator = new();
        private readonly (int Silo, int Gateway) _ports;

        public SiloPorts() => _ports = _allocator.AllocateConsecutivePortPairs(1);

        public void Apply(EndpointOptions endpoints)
        {
            endpoints.AdvertisedIPAddress = IPAddress.Loopback;
            (endpoints.SiloPort, endpoints.GatewayPort) = _ports;
            endpoints.SiloListeningEndpoint = new IPEndPoint(IPAddress.Loopback, _ports.Silo);
            endpoints.GatewayListeningEndpoint = new IPEndPoint(IPAddress.Loopback, _ports.Gateway);
        }

        public void Dispose() => _allocator.Dispose();
    }
}
