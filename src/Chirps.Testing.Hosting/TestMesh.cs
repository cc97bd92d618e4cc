using Chirps.Hosting;
using Chirps.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Testing;

/// <summary>The mesh nodes of a test and the simulated network between them. Thread-safe.</summary>
public sealed class TestMesh : IDisposable, IAsyncDisposable
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(60);

    private readonly Lock _gate = new();
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-mesh-").FullName;
    private readonly Action<MeshOptions>? _configure;
    private readonly Action _ended;
    private readonly List<IMesh?> _nodes = [];
    private readonly List<IHost> _hosts = [];
    private readonly TestNetwork _network = new();
    private readonly Dictionary<int, string> _silos = []; // the name of the silo of each node
    private readonly HashSet<int> _vacant = []; // the nodes whose silos have ended
    private readonly Dictionary<IHost, Task> _killed = [];
    private Func<MeshOptions, int, IHost>? _build;
    private bool _isDisposed;

    internal TestMesh(Action<MeshOptions>? configure, Action ended)
    {
        _configure = configure;
        _ended = ended;
    }

    /// <summary>The number of nodes.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _nodes.Count;
            }
        }
    }

    /// <summary>Returns a node. 0 is <c>node-1</c>, through which the others join.</summary>
    /// <exception cref="InvalidOperationException">The node has not started yet.</exception>
    public IMesh this[int index]
    {
        get
        {
            lock (_gate)
            {
                return _nodes[index] ?? throw new InvalidOperationException($"node-{index + 1} has not started: deploy the cluster first.");
            }
        }
    }

    /// <summary>Starts a mesh without Orleans. Each node is a separate host.</summary>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="configure">Adds services to a host; gets the number of the node, from 0. Do not call <c>AddChirps</c>; it has already been called.</param>
    /// <param name="options">Changes the options of each node before it starts.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The mesh, once all nodes see each other. Dispose it with <c>await using</c>.</returns>
    /// <exception cref="TimeoutException">The nodes do not see each other within a minute.</exception>
    public static Task<TestMesh> StartAsync(int nodes, Action<HostApplicationBuilder, int>? configure = null, Action<MeshOptions>? options = null, CancellationToken cancellationToken = default)
    {
        return StartHostsAsync(nodes, BuildHost, options, cancellationToken);

        IHost BuildHost(MeshOptions settings, int index)
        {
            var builder = Host.CreateEmptyApplicationBuilder(settings: null);
            builder.Services.AddChirps(settings);
            configure?.Invoke(builder, index);
            return builder.Build();
        }
    }

    /// <summary>Starts a mesh of web applications. Each listens on a free port of loopback; see <see cref="CreateClient"/>.</summary>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="configure">Adds services to a host, or calls <c>ListenOnMesh</c>; gets the number of the node, from 0. <c>AddChirps</c> has already been called.</param>
    /// <param name="map">Adds the middleware and the endpoints of an application.</param>
    /// <param name="options">Changes the options of each node before it starts.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <inheritdoc cref="StartAsync" />
    public static Task<TestMesh> StartWebAsync(
        int nodes, Action<WebApplicationBuilder, int>? configure, Action<WebApplication, int> map, Action<MeshOptions>? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(map);
        return StartHostsAsync(nodes, BuildApplication, options, cancellationToken);

        IHost BuildApplication(MeshOptions settings, int index)
        {
            var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
            builder.WebHost.UseKestrel().UseUrls("http://127.0.0.1:0");
            builder.Services.AddRouting().AddChirps(settings);
            configure?.Invoke(builder, index);
            var application = builder.Build();
            map(application, index);
            return application;
        }
    }

    private static async Task<TestMesh> StartHostsAsync(int nodes, Func<MeshOptions, int, IHost> build, Action<MeshOptions>? options, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        var mesh = new TestMesh(options, static () => { }) { _build = build };
        try
        {
            for (var node = 0; node < nodes; node++)
            {
                mesh.AddNode();
                mesh._hosts.Add(mesh.Build(node, mesh.OptionsOf(node)));
            }

            // Concurrently, because a service may wait for the other nodes while it starts.
            await Task.WhenAll(mesh._hosts.Select(host => host.StartAsync(cancellationToken))).ConfigureAwait(false);
            await mesh.JoinedAsync().ConfigureAwait(false);
            return mesh;
        }
        catch
        {
            await mesh.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Returns the services of a node that <see cref="StartAsync"/> has started.</summary>
    public IServiceProvider Services(int node) => _hosts[node].Services;

    /// <summary>Returns a new HTTP client for the endpoints of a node that <see cref="StartWebAsync"/> has started. After a restart, the node has another port.</summary>
    /// <exception cref="InvalidOperationException">The node is not a web application.</exception>
    public HttpClient CreateClient(int node) => _hosts.ElementAtOrDefault(node) is WebApplication application
        ? new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(application.Urls.First()) }
        : throw new InvalidOperationException($"node-{node + 1} is not a web application: start the mesh with {nameof(StartWebAsync)}.");

    /// <summary>Waits until every node sees all others alive. Silos that their cluster has stopped or killed are left out.</summary>
    /// <exception cref="TimeoutException">This takes longer than a minute.</exception>
    public Task JoinedAsync() => UntilAsync("all nodes see each other", () =>
    {
        var running = Running();
        return Array.TrueForAll(running, node => this[node].Members.Count(static member => member.State == MemberState.Alive) == running.Length);
    });

    /// <summary>Waits until one node sees another in a state.</summary>
    /// <exception cref="TimeoutException">This takes longer than a minute.</exception>
    public Task SeenAsync(int observer, int node, MemberState state)
        => UntilAsync($"node-{observer + 1} sees node-{node + 1} as {state}", () => this[observer].Members.Any(member => member.Id == this[node].Self.Id && member.State == state));

    /// <summary>Waits until the consumers of all nodes have handled everything that was published to their channels. Killed nodes are left out.</summary>
    /// <inheritdoc cref="TestServicesExtensions.WaitUntilIdleAsync" />
    public Task WaitUntilIdleAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        => IdleWait.RunAsync(() => [.. Running().Where(node => !_network.IsKilled(node)).Select(node => (Mesh)this[node])], timeout, cancellationToken);

    /// <summary>
    /// Disconnects a node, as if its machine had lost power, and stops its hosted services without time to finish. A silo of a <c>TestCluster</c> keeps running, but receives nothing.
    /// </summary>
    public void Kill(int node)
    {
        _network.Kill(node);
        lock (_gate)
        {
            if (_hosts.ElementAtOrDefault(node) is { } host && !_killed.ContainsKey(host))
            {
                _killed[host] = Task.Run(() => StopServicesAsync(host));
            }
        }
    }

    /// <summary>Starts a node again, as after a crash: with a new host, its old name and its data. It may have been killed before.</summary>
    /// <param name="node">A node that <see cref="StartAsync"/> has started.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    public async Task RestartAsync(int node, CancellationToken cancellationToken = default)
    {
        _network.Kill(node); // a node that crashes does not say that it leaves
        await DisposeHostAsync(_hosts[node]).ConfigureAwait(false);
        _network.Revive(node);
        _hosts[node] = Build(node, OptionsOf(node));
        await _hosts[node].StartAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Separates nodes from all others. They still reach each other.</summary>
    public void Partition(params ReadOnlySpan<int> nodes) => _network.Partition(nodes);

    /// <summary>Delays the traffic between two nodes.</summary>
    /// <param name="one">A node.</param>
    /// <param name="other">Another one.</param>
    /// <param name="each">The minimum delay in each direction. The round trip grows by at least twice as much.</param>
    public void Slow(int one, int other, TimeSpan each) => _network.Slow(one, other, each);

    /// <summary>Ends partitions and delays. Killed nodes stay dead until <see cref="RestartAsync"/>.</summary>
    public void Heal() => _network.Heal();

    /// <summary>Stops the hosts that <see cref="StartAsync"/> has started, closes the network and deletes the nodes' data.</summary>
    public async ValueTask DisposeAsync()
    {
        // Without leaving the mesh: in a network with faults, that would wait for unreachable nodes.
        await Task.WhenAll(_hosts.Select(DisposeHostAsync)).ConfigureAwait(false);
        Dispose();
    }

    /// <summary>Closes the network and deletes the nodes' data. Stop the cluster first.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
        {
            return;
        }

        _ended();
        _network.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Returns the options of a silo's node. A silo with the name of one that has ended gets that one's node, with its data.</summary>
    /// <param name="name">The name of the silo. Orleans can give one name to several.</param>
    /// <param name="place">Its place among the first silos of the cluster, which start in any order; <see langword="null"/> for a later one.</param>
    internal (int Index, MeshOptions Options) ForSilo(string name, int? place)
    {
        lock (_gate)
        {
            var unused = place is { } wanted && !_silos.ContainsKey(wanted) ? wanted : _nodes.Count;
            var index = _vacant.FirstOrDefault(node => _silos[node] == name, unused);
            while (_nodes.Count <= index)
            {
                AddNode();
            }

            _silos[index] = name;
            _vacant.Remove(index);
            _network.Revive(index);
            return (index, OptionsOf(index));
        }
    }

    internal void SiloEnded(int index)
    {
        lock (_gate)
        {
            _vacant.Add(index);
        }
    }

    /// <summary>Connects a node that has started to listen.</summary>
    internal void Started(int index, MeshNode node, IMesh mesh)
    {
        lock (_gate)
        {
            _network.Connect(index, node.Transport.LocalEndPoint);
            _nodes[index] = mesh;
        }
    }

    private void AddNode()
    {
        lock (_gate)
        {
            _nodes.Add(null);
            _network.Add();
        }
    }

    private int[] Running()
    {
        lock (_gate)
        {
            return [.. Enumerable.Range(0, _nodes.Count).Except(_vacant)];
        }
    }

    private MeshOptions OptionsOf(int index)
    {
        var options = new MeshOptions();
        options.Mesh.NodeId = $"node-{index + 1}";
        options.Mesh.ListenAddress = $"{TestNetwork.AddressOfNode(index)}:0";
        options.Mesh.AdvertiseAddress = _network.AddressOf(index).ToString();
        options.Mesh.DataDirectory = _directory;
        options.Mesh.Disk = DiskKind.Lasting; // the folder outlives every node of the test, also in memory or in a container
        if (index > 0)
        {
            options.Mesh.Seeds.Nodes.Add(_network.AddressOf(0).ToString());
        }

        _configure?.Invoke(options);
        return options;
    }

    private IHost Build(int index, MeshOptions options)
    {
        var host = _build!(options, index);

        // Before the host's other services start, because other nodes can reach this one only from here on.
        Started(index, host.Services.GetRequiredService<MeshNode>(), host.Services.GetRequiredService<IMesh>());
        return host;
    }

    private async Task DisposeHostAsync(IHost host)
    {
        Task? stopping;
        lock (_gate)
        {
            _killed.Remove(host, out stopping);
        }

        await (stopping ?? Task.CompletedTask).ConfigureAwait(false);
        await ((IAsyncDisposable)host).DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Stops all hosted services but the node, whose members and status a test may still read.</summary>
    private static async Task StopServicesAsync(IHost host)
    {
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        foreach (var service in host.Services.GetServices<IHostedService>().Where(static service => service is not MeshNodeHostedService).Reverse())
        {
            // A service may fail, or refuse the canceled token. A killed process would not report that either.
            await Task.Run(() => service.StopAsync(new CancellationToken(canceled: true))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await host.Services.GetRequiredService<StopPlan>().RunAsync(ShutdownPhase.HandOver, new CancellationToken(canceled: true)).ConfigureAwait(false);
    }

    private static async Task UntilAsync(string what, Func<bool> condition)
    {
        using var timeout = new CancellationTokenSource(_timeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!condition())
        {
            try
            {
                await timer.WaitForNextTickAsync(timeout.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                throw new TimeoutException($"Timeout after {_timeout.TotalSeconds} s; expected that {what}.");
            }
        }
    }
}
