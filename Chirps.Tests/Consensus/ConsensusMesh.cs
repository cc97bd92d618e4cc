using Chirps.Consensus;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Consensus;

/// <summary>Hosts with a mesh node and the consensus services, set up like those of an application.</summary>
public sealed class ConsensusMesh : IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-leases-").FullName;
    private readonly Dictionary<string, IHost> _hosts = [];
    private readonly WarningWatch _warnings = new();

    /// <summary>The product's default ends a lease after a pause of two seconds, which a busy machine can cause.</summary>
    public static TimeSpan LongLease { get; } = TimeSpan.FromSeconds(10);

    /// <summary>The lease time of the hosts that start from now on.</summary>
    public TimeSpan LeaseTime { get; set; } = LongLease;

    /// <summary>Changes the options of the hosts that start from now on.</summary>
    public Action<MeshOptions>? ConfigureMesh { get; set; }

    /// <summary>Changes the services of the hosts that start from now on.</summary>
    public Action<IServiceCollection>? ConfigureServices { get; set; }

    /// <summary>Starts a host. The first one is the seed of the others.</summary>
    public Task<IHost> StartAsync(string name, params string[] voters)
        => StartAsync(name, [.. _hosts.Values.Take(1).Select(static host => host.Services.GetRequiredService<IMesh>().Self.Address)], voters);

    /// <summary>Starts a host that does not know the others.</summary>
    public Task<IHost> StartAloneAsync(string name) => StartAsync(name, [], []);

    private async Task<IHost> StartAsync(string name, string[] seeds, string[] voters)
    {
        var options = new MeshOptions();
        options.Mesh.NodeId = name;
        options.Mesh.ListenAddress = "127.0.0.1:0";
        options.Mesh.DataDirectory = _directory;
        options.Backends.Iggy.Host = false;
        options.Mesh.Seeds.Nodes = [.. seeds];
        MeshFixture.UseLongTimeouts(options);
        ConfigureMesh?.Invoke(options);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddChirps(options).AddChirpsConsensus(consensus => (consensus.Voters, consensus.LeaseTime) = ([.. voters], LeaseTime));
        ConfigureServices?.Invoke(builder.Services);
        _warnings.Watch(builder.Services);
        var host = builder.Build();
        await host.StartAsync();
        _hosts[name] = host;
        return host;
    }

    public static ILeases Leases(IHost host) => host.Services.GetRequiredService<ILeases>();

    public async Task StopAsync(string name)
    {
        _hosts.Remove(name, out var host);
        await host!.StopAsync();
        host.Dispose();
    }

    /// <summary>Deletes the consensus data of a stopped host.</summary>
    public void LoseDisk(string name) => Directory.Delete(Path.Combine(_directory, "consensus", name), recursive: true);

    public async ValueTask DisposeAsync()
    {
        _warnings.BeginTeardown();
        foreach (var name in _hosts.Keys.Reverse().ToArray())
        {
            await StopAsync(name);
        }

        Directory.Delete(_directory, recursive: true);
    }
}
