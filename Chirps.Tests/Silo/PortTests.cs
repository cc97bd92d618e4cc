using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Chirps.Node;
using Chirps.Silo;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Silo;

/// <summary>Several nodes on one machine: default ports are replaced by free ones, configured ports are not.</summary>
public sealed class PortTests
{
    [Fact]
    public void Default_ports_in_use_are_replaced_by_free_ones()
    {
        using var first = PortClaims.Take(new SiloOptions());
        var options = new SiloOptions();
        using var second = PortClaims.Take(options);

        // Independent of other processes on this machine, two nodes that start at the same time never share a port.
        var other = new SiloOptions();
        using var third = PortClaims.Take(other);

        Assert.NotNull(second.Notice);
        Assert.Contains($"--node {options.HttpAddress}", second.Notice, StringComparison.Ordinal);
        Assert.True(options.SiloPort > 11111 && options.GatewayPort > 30000);
        Assert.NotEqual((options.SiloPort, options.GatewayPort, options.HttpAddress), (other.SiloPort, other.GatewayPort, other.HttpAddress));
    }

    [Fact]
    public void A_configured_HTTP_address_is_not_mentioned_in_the_notice()
    {
        using var first = PortClaims.Take(new SiloOptions());
        using var second = PortClaims.Take(new SiloOptions { HttpAddress = "127.0.0.1:0" });

        Assert.EndsWith(" for Orleans.", second.Notice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SiloPort")]
    [InlineData("GatewayPort")]
    public void A_configured_port_that_is_in_use_is_an_error_with_its_key(string key)
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;

        var exception = Assert.Throws<MeshConfigurationException>(
            () => PortClaims.Take(key == "SiloPort" ? new SiloOptions { SiloPort = port } : new SiloOptions { GatewayPort = port, SiloPort = FreePort.Take() }));

        Assert.Contains($"Chirps:Silo:{key}: port {port} is in use", exception.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_HTTP_address_that_this_machine_does_not_have_is_an_error_with_its_key()
    {
        var exception = Assert.Throws<MeshConfigurationException>(() => PortClaims.Take(new SiloOptions { HttpAddress = "192.0.2.1:8080", SiloPort = FreePort.Take(), GatewayPort = 0 }));

        Assert.Contains("Chirps:Silo:HttpAddress: cannot listen on 192.0.2.1:8080: ", exception.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_node_without_a_port_for_Orleans_clients_works()
    {
        var directory = Directory.CreateTempSubdirectory("chirps-silo-").FullName;
        await using (var silo = await SiloUnderTest.StartAsync("solo", directory, "--Chirps:Silo:GatewayPort=0"))
        {
            using var http = silo.Client();

            var members = await http.GetStringAsync(new Uri("/api/members", UriKind.Relative));

            Assert.Null(silo.Services.GetRequiredService<ILocalSiloDetails>().GatewayAddress);
            Assert.Contains("solo", members, StringComparison.Ordinal);
        }

        Directory.Delete(directory, recursive: true);
    }

    /// <summary>Silos of tests, samples and demos get their ports before they start. Until then, the system must not assign the ports to other sockets.</summary>
    [Fact]
    [NeedsLinux]
    public void A_free_port_is_outside_of_the_ephemeral_range()
    {
        const string Range = "/proc/sys/net/ipv4/ip_local_port_range";
        var first = File.Exists(Range) ? int.Parse(File.ReadAllText(Range).Split('\t')[0], CultureInfo.InvariantCulture) : 49152;

        var ports = Enumerable.Range(0, 60).Select(static _ => FreePort.Take()).ToArray();

        Assert.Equal(ports.Length, ports.Distinct().Count());
        Assert.All(ports, port => Assert.InRange(port, 1024, first - 1));
    }

    [Fact]
    [Expects(LogEvent.NoTcpPort)] // the system also gives the default ports to outgoing connections
    public async Task A_default_mesh_address_in_use_is_replaced_and_a_configured_one_is_not()
    {
        await using var mesh = new MeshFixture();
        var first = await mesh.StartAsync(Usual("a"));
        var second = await mesh.StartAsync(Usual("b"));
        var chosen = Usual("c");
        chosen.Mesh.ListenAddress = second.Membership.Self.Address.ToString();

        Assert.NotEqual(first.Membership.Self.Address, second.Membership.Self.Address);
        var exception = await Assert.ThrowsAsync<MeshConfigurationException>(() => mesh.StartAsync(chosen));
        Assert.Contains("Chirps:Mesh:ListenAddress: cannot listen on", exception.Message, StringComparison.Ordinal);

        MeshOptions Usual(string name)
        {
            var options = mesh.Options(name);
            options.Mesh = new NodeOptions { NodeId = name, DataDirectory = options.Mesh.DataDirectory };
            return options;
        }
    }
}
