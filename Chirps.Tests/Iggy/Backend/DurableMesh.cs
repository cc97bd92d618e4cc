using System.Text;
using Chirps.Channels.Backend;
using Chirps.Engine.Membership;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Real nodes on loopback with durable messages. A node without seeds hosts the server.</summary>
/// <param name="onTestServer">Whether the nodes use the server of <see cref="TestServer.ConfiguredUrl"/> instead, if that is set.</param>
internal sealed class DurableMesh(bool onTestServer = false) : IAsyncDisposable
{
    private readonly MeshFixture _mesh = new();
    private readonly Dictionary<MeshNode, IggyBackendFactory> _backends = [];
    private readonly TestServer? _server = onTestServer ? TestServer.Configured() : null;

    public string Directory => _mesh.Directory;

    /// <summary>The warnings of the backends of all nodes.</summary>
    public WarningLog Warnings { get; } = new();

    /// <summary>The settings of the nodes that start from now on.</summary>
    public StoreHostSettings Hosting { get; set; } = new() { ShutdownTimeout = MeshFixture.WaitTimeout };

    public MeshOptions Options(string name, params MeshNode[] seeds)
    {
        var options = _mesh.Options(name, [.. seeds.Select(seed => seed.Membership.Self.Address.ToString())]);
        _server?.Configure(options);
        return options;
    }

    /// <summary>Starts a node. Does not wait until the node has reached a server.</summary>
    public async Task<MeshNode> StartAsync(MeshOptions options)
    {
        // A node that has an outbox looks for a server when it starts, not with its first message.
        System.IO.Directory.CreateDirectory(Path.Combine(options.Mesh.DataDirectory, "outbox", options.Mesh.NodeId));
        var factory = new IggyBackendFactory(_mesh.Warnings.CreateLoggers(Warnings), TimeProvider.System) { Hosting = Hosting };
        var node = await _mesh.StartAsync(options, factory);
        _backends[node] = factory;
        return node;
    }

    /// <summary>Starts nodes, of which the first one hosts the server and can restart at its address, and waits until they are connected to each other and to the server.</summary>
    public async Task<MeshNode[]> StartAsync(params string[] names)
    {
        var nodes = new List<MeshNode> { await StartAsync(MeshFixture.Reserved(Options(names[0]))) };
        foreach (var name in names[1..])
        {
            nodes.Add(await StartAsync(Options(name, nodes[0])));
        }

        await MeshFixture.Eventually("every node sees all alive", () => nodes.TrueForAll(node => node.Membership.Count(MemberStatus.Alive) == names.Length));
        foreach (var node in nodes)
        {
            await ReachesServer(node);
        }

        return [.. nodes];
    }

    public IggyStoreLink Link(MeshNode node) => (IggyStoreLink)Backend(node).Link;

    /// <summary>Checks the offsets in the receipts of a node. On a configured server of Iggy 0.8, they may all be missing.</summary>
    public void AssertOffsets(MeshNode node, IEnumerable<int> expected, IEnumerable<ulong?> reported)
    {
        var areMissing = _server is not null && Link(node).Client!.Dialect == IggyDialect.Classic && reported.All(static offset => offset is null);
        Assert.Equal(expected.Select(offset => areMissing ? null : (ulong?)offset), reported);
    }

    public ChannelBackend Backend(MeshNode node) => _backends[node].Backend!;

    public IggyHost Host(MeshNode node) => _backends[node].Host(starts: true);

    public IDurableChannels Channels(MeshNode node) => _backends[node].Channels;

    /// <summary>Waits until a node is connected to the server and knows its channels.</summary>
    public Task ReachesServer(MeshNode node)
        => MeshFixture.Eventually("the node reaches the server", () => Link(node).IsConnected && Link(node).Knows(DurableChannels.Broadcast));

    public Task AllUseAsync(string host, params MeshNode[] nodes)
        => MeshFixture.Eventually($"all use the server of {host}", () => nodes.All(node => Link(node).Host == MemberId.Parse(host) && Link(node).IsConnected));

    /// <summary>Publishes a number. A send that the stopping server has not answered is repeated with its id.</summary>
    public async Task<ChannelReceipt> PublishAsync(MeshNode node, int number)
    {
        var (payload, settings) = (Encoding.UTF8.GetBytes($"{number}"), new PublishSettings { MessageId = Guid.NewGuid() });
        ChannelReceipt receipt;
        do
        {
            receipt = await Channels(node).PublishAsync("orders", payload, settings, CancellationToken.None);
        }
        while (receipt.Outcome == Outcome.Unknown);

        return receipt;
    }

    /// <summary>Returns the first messages of the channel, and waits until there are enough.</summary>
    public async Task<List<string>> ReadAsync(MeshNode node, int count)
    {
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        await Link(node).PartitionsAsync("orders", timeout.Token);
        var items = await Channels(node).ReplayAsync("orders", new ReplaySettings { Follow = true, Limit = count }, timeout.Token);
        return await items.Select(static item => Encoding.UTF8.GetString(item.Payload)).ToListAsync(timeout.Token);
    }

    /// <summary>Returns the texts of the next messages.</summary>
    public static async Task<string[]> TakeAsync(MeshSubscription subscription, int count)
    {
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var texts = new string[count];
        for (var index = 0; index < count; index++)
        {
            using var message = await subscription.Messages.ReadAsync(timeout.Token);
            texts[index] = Encoding.UTF8.GetString(message.Payload.Span);
        }

        return texts;
    }

    public async ValueTask DisposeAsync()
    {
        await _mesh.DisposeAsync();
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }
    }
}
