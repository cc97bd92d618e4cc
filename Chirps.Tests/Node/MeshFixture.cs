using System.Diagnostics.Metrics;
using Chirps.Engine.Membership;
using Chirps.Node;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Node;

/// <summary>Real nodes on loopback, in one process, with a shared development authority.</summary>
public sealed class MeshFixture : IAsyncDisposable
{
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly List<MeshNode> _nodes = [];

    /// <param name="log">Also receives the logs of the nodes.</param>
    public MeshFixture(ILogger? log = null) => Loggers = Warnings.CreateLoggers(log);

    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("chirps-tests-").FullName;

    public WarningWatch Warnings { get; } = new();

    /// <summary>The loggers of the nodes.</summary>
    public ILoggerFactory Loggers { get; }

    public static TimeSpan WaitTimeout => Quic.Expect.WaitTimeout;

    public MeshOptions Options(string name, params string[] seeds)
    {
        var options = new MeshOptions();
        options.Mesh.NodeId = name;
        options.Mesh.ListenAddress = "127.0.0.1:0";
        options.Mesh.DataDirectory = Directory;
        options.Mesh.Seeds.Nodes = [.. seeds];
        UseLongTimeouts(options);
        return options;
    }

    /// <summary>Returns an address for a node that restarts on it. The system may give a port that it has assigned to another test while the node is down.</summary>
    public static string ReservedAddress() => $"127.0.0.1:{FreePort.Take()}";

    /// <summary>Changes options to listen at a <see cref="ReservedAddress"/>.</summary>
    public static MeshOptions Reserved(MeshOptions options)
    {
        options.Mesh.ListenAddress = ReservedAddress();
        return options;
    }

    /// <summary>Sets the deadlines of sends to the timeout of tests. On a busy machine, the defaults pass before a response arrives.</summary>
    public static void UseLongTimeouts(MeshOptions options)
    {
        options.Limits.ControlDeadline = WaitTimeout;
        options.Backends.Iggy.SendTimeout = WaitTimeout;
        options.Backends.Iggy.ClaimTimeout = TimeSpan.FromSeconds(12);
    }

    public async Task<MeshNode> StartAsync(MeshOptions options, IBackendFactory? storing = null, TimeProvider? clock = null, CancellationToken cancellationToken = default)
    {
        var node = await MeshNode.StartAsync(options, _services.GetRequiredService<IMeterFactory>(), Loggers, clock ?? TimeProvider.System, cancellationToken, storing);
        lock (_nodes)
        {
            _nodes.Add(node);
        }

        Warnings.Watch(node);
        return node;
    }

    /// <summary>Starts nodes that know each other when this returns.</summary>
    public Task<MeshNode[]> StartAsync(params string[] names) => StartAsync(names.Select(name => Options(name)).ToArray());

    /// <summary>Starts nodes that know each other when this returns; the first one is the seed of the others.</summary>
    public async Task<MeshNode[]> StartAsync(params MeshOptions[] options)
    {
        var first = await StartAsync(options[0]);
        foreach (var other in options[1..])
        {
            other.Mesh.Seeds.Nodes = [first.Membership.Self.Address.ToString()];
            await StartAsync(other);
        }

        var nodes = _nodes.ToArray();
        await Eventually("every node sees all alive", () => nodes.All(node => node.Membership.Count(MemberStatus.Alive) == options.Length));
        return nodes;
    }

    /// <summary>Waits until a condition holds.</summary>
    public static Task Eventually(string what, Func<bool> condition) => Eventually(what, () => Task.FromResult(condition()));

    /// <inheritdoc cref="Eventually(string, Func{bool})" />
    public static Task Eventually(string what, Func<Task<bool>> condition) => Quic.Expect.Eventually(what, condition);

    public async ValueTask DisposeAsync()
    {
        Warnings.BeginTeardown();
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
        }

        await _services.DisposeAsync();
        System.IO.Directory.Delete(Directory, recursive: true);
    }
}
