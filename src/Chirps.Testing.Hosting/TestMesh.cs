using Chirps.Hosting;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Testing;

/// <summary>The mesh nodes of a test and the simulated network between them. Thread-safe.</summary>
public sealed class TestMesh : IDisposable, IAsyncDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    private readonly Lock _gate = new();
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-mesh-").FullName;
    private readonly Action<MeshOptions>? _configure;
    private readonly Action _ended;
    private readonly List<IMesh?> _nodes = [];
    private readonly List<IHost> _hosts = [];
    private readonly TestNetwork _network = new();
    private Action<HostApplicationBuilder, int>? _build;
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
    public static async Task<TestMesh> StartAsync(int nodes, Action<HostApplicationBuilder, int>? configure = null, Action<MeshOptions>? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        var mesh = new TestMesh(options, static () => { }) { _build = configure };
        try
        {
            for (var node = 0; node < nodes; node++)
            {
                var (index, settings) = mesh.Next();
                mesh._hosts.Add(mesh.Build(index, settings));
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

    /// <summary>Waits until every node sees all others alive.</summary>
    /// <exception cref="TimeoutException">This takes longer than a minute.</exception>
    public Task JoinedAsync() => UntilAsync("all nodes see each other", () => Enumerable.Range(0, Count).All(index => this[index].Members.Count(member => member.State == MemberState.Alive) == Count));

    /// <summary>Waits until one node sees another in a state.</summary>
    /// <exception cref="TimeoutException">This takes longer than a minute.</exception>
    public Task SeenAsync(int observer, int node, MemberState state)
        => UntilAsync($"node-{observer + 1} sees node-{node + 1} as {state}", () => this[observer].Members.Any(member => member.Id == this[node].Self.Id && member.State == state));

    /// <summary>Disconnects a node, as if its machine had lost power. Its host keeps running, but receives nothing.</summary>
    public void Kill(int node) => _network.Kill(node);

    /// <summary>Starts a node again, as after a crash: with a new host, its old name and its data. It may have been killed before.</summary>
    /// <param name="node">A node that <see cref="StartAsync"/> has started.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    public async Task RestartAsync(int node, CancellationToken cancellationToken = default)
    {
        _network.Kill(node); // a node that crashes does not say that it leaves
        await ((IAsyncDisposable)_hosts[node]).DisposeAsync().ConfigureAwait(false);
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
        await Task.WhenAll(_hosts.Select(static host => ((IAsyncDisposable)host).DisposeAsync().AsTask())).ConfigureAwait(false);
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

    /// <summary>Returns the options of the next node.</summary>
    internal (int Index, MeshOptions Options) Next()
    {
        lock (_gate)
        {
            var index = _nodes.Count;
            _nodes.Add(null);
            _network.Add();
            return (index, OptionsOf(index));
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

    private MeshOptions OptionsOf(int index)
    {
        var options = new MeshOptions();
        options.Mesh.NodeId = $"node-{index + 1}";
        options.Mesh.ListenAddress = $"{TestNetwork.AddressOfNode(index)}:0";
        options.Mesh.AdvertiseAddress = _network.AddressOf(index).ToString();
        options.Mesh.DataDirectory = _directory;
        if (index > 0)
        {
            options.Mesh.Seeds.Nodes.Add(_network.AddressOf(0).ToString());
        }

        _configure?.Invoke(options);
        return options;
    }

    private IHost Build(int index, MeshOptions options)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddChirps(options);
        _build?.Invoke(builder, index);
        var host = builder.Build();

        // Before the host's other services start, because other nodes can reach this one only from here on.
        Started(index, host.Services.GetRequiredService<MeshNode>(), host.Services.GetRequiredService<IMesh>());
        return host;
    }

    private static async Task UntilAsync(string what, Func<bool> condition)
    {
        using var patience = new CancellationTokenSource(_patience);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!condition())
        {
            try
            {
                await timer.WaitForNextTickAsync(patience.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                throw new TimeoutException($"Timeout after {_patience.TotalSeconds} s; expected that {what}.");
            }
        }
    }
}
