using Chirps.Node;
using Chirps.Tests.Credentials;
using Chirps.Tests.Hosting;
using Microsoft.Extensions.Configuration;

namespace Chirps.Tests.Seeds;

/// <summary>The address and the directory of a node with seeds from the store. <see cref="DefaultRouteTests"/> has what depends on routes.</summary>
public sealed class StoreSeedDefaultsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-defaults-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("Mesh:Seeds:From=Store Tls:CaSecret=SECRET Mesh:AdvertiseAddress=10.0.0.1", "0.0.0.0:42000")]
    [InlineData("Mesh:Seeds:From=Store Tls:CaKeyPath=ca.key Mesh:AdvertiseAddress=fd00::1", "[::]:42000")]
    [InlineData("Mesh:Seeds:From=Store Tls:CaSecret=SECRET Mesh:ListenAddress=10.0.0.1:7", "10.0.0.1:7")]
    [InlineData("Mesh:Seeds:From=Store", "127.0.0.1:42000")]
    [InlineData("Tls:CaSecret=SECRET", "127.0.0.1:42000")]
    public void Only_the_option_with_certificates_and_without_an_address_opens_all_interfaces(string settings, string address)
    {
        var options = Read(settings);

        StoreSeedDefaults.ChooseAddress(options);

        Assert.Equal(address, options.Mesh.ListenAddress);
    }

    [Theory]
    [InlineData("Mesh:Seeds:From=Store Mesh:ListenAddress=0.0.0.0:42000", "Chirps:Tls:CertPath")]
    [InlineData("Tls:CaSecret=SECRET Mesh:ListenAddress=0.0.0.0:42000", "Chirps:Mesh:AdvertiseAddress")]
    [InlineData("Mesh:Seeds:From=Store Tls:CaSecret=SECRET Swim:Carrier=Udp", "Chirps:Udp:KeyPath")]
    public void All_interfaces_still_need_their_keys(string settings, string missing)
        => Assert.Contains(missing, Assert.Throws<MeshConfigurationException>(() => Read(settings)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("Mesh:Seeds:From=Store", false, true)]
    [InlineData("Mesh:Seeds:From=Store", true, false)]
    [InlineData("Mesh:Seeds:From=Store Mesh:DataDirectory=run", false, false)]
    [InlineData("Mesh:Seeds:From=Store Mesh:Disk=Lasting", false, false)]
    [InlineData("Mesh:Seeds:From=Nodes", false, false)]
    public void A_temporary_directory_replaces_only_a_default_that_cannot_be_created(string settings, bool canCreate, bool isTemporary)
    {
        var mesh = Read(settings).Mesh;
        var file = Path.Combine(_directory, "file");
        File.WriteAllText(file, ""); // not even root can create a directory in it

        StoreSeedDefaults.ChooseDirectory(mesh, canCreate ? _directory : file);

        Assert.Equal(isTemporary, mesh.DataDirectory != "run");
        Assert.Equal(isTemporary, mesh.MountedDisk == DiskKind.Temporary);
    }

    [Fact]
    [Expects("Microsoft.Extensions.Hosting.Internal.Host")]
    public async Task A_node_without_a_store_outside_of_the_mesh_does_not_start()
    {
        await using var hosts = new MeshHosts();

        var refusal = await Assert.ThrowsAsync<MeshConfigurationException>(() => hosts.StartHostAsync("a", configure: static options => options.Mesh.Seeds.From = SeedSource.Store));

        Assert.Contains("Chirps:Mesh:Seeds:From: is Store, which needs PostgreSQL", refusal.Message, StringComparison.Ordinal);
    }

    private static MeshOptions Read(string settings)
    {
        var arguments = settings.Replace("SECRET", Secrets.Create(), StringComparison.Ordinal).Split(' ').Select(static setting => $"Chirps:{setting}");
        return OptionsReader.Read(new ConfigurationBuilder().AddCommandLine([.. arguments]).Build());
    }
}
