using System.Text;
using Chirps.Channels.Backend;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>The node "a", whose store is the imitation of Iggy. Its channels have one partition.</summary>
internal sealed class ImitatedMesh : IAsyncDisposable
{
    public const string Stream = "chirps";

    private readonly DurableMesh _mesh = new();
    private ImitatedCluster? _cluster;

    public Action<IggyOptions>? Configure { get; set; }

    public ImitatedCluster Cluster => _cluster!;

    public MeshNode Node { get; private set; } = null!;

    public ChannelBackend Backend => _mesh.Backend(Node);

    public IDurableChannels Channels => _mesh.Channels(Node);

    public IggyClient Client => _mesh.Link(Node).Client!;

    public IggyStoreLink Link => _mesh.Link(Node);

    public IggyStore Store => (IggyStore)Link.Store!;

    /// <param name="settings">Settings of the imitation, separated by spaces.</param>
    public async Task StartAsync(string settings)
    {
        _cluster = await ImitatedCluster.StartAsync(["--change", "0", .. settings.Split(' ')]);
        await StartNodeAsync();
    }

    public async Task StartNodeAsync(string name = "a")
    {
        var options = _mesh.Options(name);
        var iggy = options.Backends.Iggy;
        (iggy.Url, iggy.Partitions, iggy.SendTimeout) = (Cluster.Url, 1, MeshFixture.WaitTimeout);
        Configure?.Invoke(iggy);
        Node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(Node);
    }

    /// <summary>Publishes to the channel "orders", and waits until the server has the messages.</summary>
    public async Task PublishAsync(int count, int bytes = 1)
    {
        for (var index = 0; index < count; index++)
        {
            await Channels.PublishAsync("orders", Encoding.UTF8.GetBytes(new string('x', bytes)));
        }

        await MeshFixture.Eventually("the outbox is empty", () => Channels.Status.Outbox.Messages == 0);
    }

    public async Task<ReplayItem[]> ReplayAsync() => await (await Channels.ReplayAsync("orders", new ReplaySettings())).ToArrayAsync();

    public async ValueTask DisposeAsync()
    {
        await _mesh.DisposeAsync();
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
