using System.Collections.Concurrent;
using Chirps.Consensus;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.DamagedFiles;

public enum Topology
{
    /// <summary>One node with a generated name and a development authority.</summary>
    SingleNode,

    /// <summary>Three voters. The first one hosts the store, and has invited the others.</summary>
    VoterOfThree,
}

/// <summary>Applications with a data directory each. Only the first one's is damaged, and only its warnings are recorded.</summary>
internal sealed class Installation : IAsyncDisposable, ILogger
{
    private readonly Topology _topology;
    private readonly string[] _names;
    private readonly string[] _addresses;
    private readonly List<IHost> _hosts = [];

    public Installation(Topology topology)
    {
        _topology = topology;
        _names = topology == Topology.SingleNode ? ["a"] : ["a", "b", "c"];

        // Copies of an installation trust each other, so none may ever get the port of another.
        _addresses = Array.ConvertAll(_names, static _ => MeshFixture.ReservedAddress());
    }

    /// <summary>The folder with all data directories.</summary>
    public string Root { get; } = Directory.CreateTempSubdirectory("chirps-damage-").FullName;

    /// <summary>The data directory of the first node.</summary>
    public string DataDirectory => Path.Combine(Root, _names[0]);

    public int Nodes => _names.Length;

    public ConcurrentQueue<(int Id, string Text)> Warnings { get; } = [];

    private string Authority => Path.Combine(Root, "authority");

    /// <summary>Returns a service of the first node.</summary>
    public T Get<T>()
        where T : notnull => _hosts[0].Services.GetRequiredService<T>();

    public Task CreateAuthorityAsync() => RunningSilo.TypeAsync(CancellationToken.None, "certs", "init", "--directory", Authority);

    public async Task StartAsync(Action<MeshOptions>? configure = null)
    {
        for (var index = 0; index < _names.Length; index++)
        {
            _hosts.Add(Build(index, configure));
            await _hosts[^1].StartAsync().WaitAsync(MeshFixture.WaitTimeout);
        }
    }

    /// <summary>Stops all applications gracefully, at the same moment.</summary>
    public async Task StopAsync()
    {
        _hosts.ForEach(static host => host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication());
        await Task.WhenAll(_hosts.Select(static host => host.StopAsync()));
        await CloseAsync();
    }

    /// <summary>Closes the files, without waiting for other nodes.</summary>
    public async Task CloseAsync()
    {
        foreach (var host in Enumerable.Reverse(_hosts))
        {
            await ((IAsyncDisposable)host).DisposeAsync();
        }

        _hosts.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        await CloseAsync();
        Directory.Delete(Root, recursive: true);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        => Warnings.Enqueue((eventId.Id, $"{formatter(state, exception)} {exception?.Message}"));

    private IHost Build(int index, Action<MeshOptions>? configure)
    {
        var options = new MeshOptions();
        var voters = new List<string>();
        (options.Mesh.ListenAddress, options.Mesh.DataDirectory) = (_addresses[index], Path.Combine(Root, _names[index]));
        (options.Backends.Iggy.Partitions, options.Backends.Iggy.SegmentBytes) = (1, 1 << 20);
        options.Backends.Iggy.Retention = TimeSpan.FromDays(365); // the size of segments applies only with one
        options.Backends.Iggy.SendTimeout = MeshFixture.WaitTimeout;
        if (_topology == Topology.VoterOfThree)
        {
            // Named voters keep their seats when they stop.
            voters.AddRange(_names);
            options.Mesh.NodeId = _names[index];
            options.Mesh.Seeds.Nodes = [.. _addresses[..index]];
            options.Tls.CaKeyPath = index == 0 ? Path.Combine(Authority, "ca.key") : "";
            if (index > 0 && !Directory.Exists(options.Mesh.DataDirectory))
            {
                options.Tls.Invitation = Get<MeshNode>().Certificates.Invite([_names[index]], TimeSpan.FromHours(1), count: 1, []).Line;
            }
        }

        configure?.Invoke(options);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        if (index == 0)
        {
            builder.Logging.SetMinimumLevel(LogLevel.Warning).AddProvider(new Fakes.SingleLoggerProvider(this));
        }

        builder.Services.AddChirps(options).AddChirpsConsensus(consensus => consensus.Voters = voters);
        return builder.Build();
    }
}
