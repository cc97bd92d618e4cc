using Chirps.Consensus;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Testing;
using Chirps.Tests.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>An application under <c>WebApplicationFactory</c>. The group <c>aspire</c> does the same with the <c>Program</c> of a silo.</summary>
public sealed class TestNodeExample
{
    [Fact]
    [Trait("Group", "waits")]
    public async Task Each_test_has_its_own_working_node_whatever_the_application_configures_and_leaves_no_files()
    {
        await using var factory = new ShopFactory();
        // <sample>
        await using var shop = factory.WithWebHostBuilder(web => web.UseChirpsTestNode());
        using var http = shop.CreateClient();
        // </sample>
        await using var other = factory.WithWebHostBuilder(static web => web.UseChirpsTestNode(static options => options.Mesh.Zone = "test"));
        var (first, second) = (shop.Services.GetRequiredService<IMesh>(), other.Services.GetRequiredService<IMesh>());
        var directory = shop.Services.GetRequiredService<MeshOptions>().Mesh.DataDirectory;

        await first.PublishAsync("orders", "tea");
        var lease = await shop.Services.GetRequiredService<ILeases>().TryAcquireAsync("report", MeshFixture.WaitTimeout);

        Assert.NotNull(lease);
        await lease.DisposeAsync();
        Assert.Equal("shop", await http.GetStringAsync(new Uri("/name", UriKind.Relative)));
        Assert.NotEqual(first.Self.Address, second.Self.Address);
        Assert.Equal("test", other.Services.GetRequiredService<MeshOptions>().Mesh.Zone);
        Assert.NotEmpty(Directory.GetDirectories(Path.Combine(directory, "iggy")));
        await shop.DisposeAsync();
        Assert.False(Directory.Exists(directory));
    }

    /// <summary>An application that could not work with its own settings, because its files and its other voters are missing.</summary>
    private sealed class ShopFactory : WebApplicationFactory<ShopFactory>
    {
        private static readonly string[] _settings =
            ["Chirps:Mesh:NodeId=shop", "Chirps:Tls:CertPath=shop.crt", "Chirps:Tls:KeyPath=shop.key", "Chirps:Tls:CaPath=ca.crt", "Chirps:Backends:Iggy:Host=false", "Chirps:Consensus:Voters=a,b,c"];

        protected override IHostBuilder CreateHostBuilder() => new HostBuilder()
            .ConfigureAppConfiguration(static settings => settings.AddCommandLine(_settings))
            .ConfigureServices(static (host, services) => services.AddRouting().AddChirps(host.Configuration, MeshFixture.UseLongTimeouts).AddChirpsConsensus())
            .ConfigureWebHost(static web => web.Configure(static app => app.UseRouting().UseEndpoints(static routes => routes.MapGet("/name", static (IMesh mesh) => mesh.Self.Id.Value))));
    }
}
