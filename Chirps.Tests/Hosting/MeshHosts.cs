using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Postgres;
using Chirps.Tests.Iggy;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Hosting;

public enum HostKind
{
    Plain,
    Web,
    Silo,
}

/// <summary>Hosts with a node each, built as in user programs. They have no Orleans unless a test asks for a silo.</summary>
public sealed class MeshHosts : IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-mesh-").FullName;
    private readonly List<IHost> _hosts = [];
    private readonly WarningWatch _warnings = new();

    /// <summary>The data directory of all nodes.</summary>
    public string DataDirectory => _directory;

    /// <summary>The durable server of the hosts, which they dispose; <see langword="null"/> for the embedded one.</summary>
    internal TestServer? Server { get; init; }

    /// <summary>If set, the hosts store their channels in PostgreSQL, with these options.</summary>
    internal Action<PostgresOptions>? Postgres { get; set; }

    /// <summary>Starts nodes that know each other when this returns; the first one is the seed of the others.</summary>
    public async Task<IMesh[]> StartAsync(params string[] names)
    {
        foreach (var name in names)
        {
            await StartHostAsync(name);
        }

        var meshes = _hosts.Select(static host => host.Services.GetRequiredService<IMesh>()).ToArray();
        await MeshFixture.Eventually("all see all", () => meshes.All(mesh => mesh.Members.Count(static member => member.State == MemberState.Alive) == meshes.Length));
        return meshes;
    }

    public async Task<IHost> StartHostAsync(string name, Action<IServiceCollection>? services = null, Action<MeshOptions>? configure = null)
    {
        var host = Build(name, HostKind.Plain, services, configure);
        await host.StartAsync();
        return host;
    }

    /// <summary>Builds a host without starting it.</summary>
    public IHost Build(string name, HostKind kind, Action<IServiceCollection>? services = null, Action<MeshOptions>? configure = null)
    {
        IHostApplicationBuilder builder = kind == HostKind.Web ? WebApplication.CreateEmptyBuilder(new WebApplicationOptions()) : Host.CreateEmptyApplicationBuilder(settings: null);
        (builder as WebApplicationBuilder)?.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        if (kind == HostKind.Silo)
        {
            var options = new MeshOptions();
            Configure(options);
            builder.UseOrleans(silo => silo.UseLocalhostClustering(FreePort.Take(), gatewayPort: 0).AddChirps(options));
        }
        else
        {
            builder.Services.AddChirps(new ConfigurationManager(), Configure);
        }

        if (Postgres is not null)
        {
            builder.Services.AddChirpsPostgres();
        }

        _warnings.Watch(builder.Services);
        services?.Invoke(builder.Services);
        var host = builder is WebApplicationBuilder web ? web.Build() : ((HostApplicationBuilder)builder).Build();
        _hosts.Add(host);
        return host;

        void Configure(MeshOptions options)
        {
            options.Mesh.NodeId = name;
            options.Mesh.ListenAddress = "127.0.0.1:0";
            options.Mesh.DataDirectory = _directory;
            if (_hosts.Count > 0)
            {
                options.Mesh.Seeds.Nodes = [_hosts[0].Services.GetRequiredService<IMesh>().Self.Address];
            }

            MeshFixture.UseLongTimeouts(options);
            (Postgres is null ? Server : null)?.Configure(options);
            Postgres?.Invoke(options.Backends.Postgres);
            configure?.Invoke(options);
        }
    }

    /// <summary>Kills a node without a graceful shutdown.</summary>
    public async Task KillAsync(IMesh mesh)
        => await _hosts.Single(host => host.Services.GetRequiredService<IMesh>() == mesh).Services.GetRequiredService<MeshNode>().DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        _warnings.BeginTeardown();
        foreach (var host in _hosts)
        {
            await ((IAsyncDisposable)host).DisposeAsync();
        }

        if (Server is not null)
        {
            await Server.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }
}
