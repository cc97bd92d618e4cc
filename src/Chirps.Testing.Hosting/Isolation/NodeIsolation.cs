using Chirps.Hosting;
using Chirps.Hosting.Configuration;
using Chirps.Node;

namespace Chirps.Testing;

/// <summary>Gives a node a free port and a temporary directory. The host creates this service before the node, and so disposes of it after the node.</summary>
internal sealed class NodeIsolation(string? database, Action<MeshOptions>? configure) : INodeIsolation, IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-node-").FullName;

    public string? TemporarySchema { get; } = database is null ? null : $"chirps_test_{Guid.NewGuid():N}";

    public void Apply(MeshOptions options)
    {
        options.Mesh.ListenAddress = "127.0.0.1:0";
        options.Mesh.AdvertiseAddress = "";
        options.Mesh.ManagementAddress = "";
        options.Mesh.DataDirectory = _directory;
        options.Mesh.Disk = DiskKind.Lasting; // it lasts as long as the test, also in a container
        options.Mesh.Seeds = new SeedOptions();
        options.Tls = new TlsOptions();
        options.Udp = new UdpOptions();
        options.Swim.Carrier = new SwimOptions().Carrier;

        var iggy = options.Backends.Iggy;
        iggy.Url = "";
        iggy.Host = true;
        iggy.Port = 0;
        iggy.Copies = 0;
        iggy.DataDirectory = "";

        var postgres = options.Backends.Postgres;
        postgres.ConnectionString = database ?? "";
        postgres.Schema = TemporarySchema ?? postgres.Schema;

        configure?.Invoke(options);
        HostSettings.ThrowIfInvalid(options);
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);
}
