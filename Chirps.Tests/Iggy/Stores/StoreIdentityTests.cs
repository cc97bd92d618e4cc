using Chirps.Channels.Copying;
using Chirps.Channels.Monitoring;
using Chirps.Engine.Membership;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Stores;

/// <summary>A node notices when its store is another one than last time.</summary>
public sealed class StoreIdentityTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.StoreReplaced)]
    public async Task A_host_that_returns_with_an_empty_disk_is_reported_by_the_other_nodes_which_keep_working()
    {
        var nodes = await _mesh.StartAsync("host", "other");
        var (other, options) = (nodes[1], _mesh.Options("host"));
        var former = await NameAsync(other);
        options.Mesh.ListenAddress = nodes[0].Membership.Self.Address.ToString();
        await nodes[0].DisposeAsync();
        Array.ForEach(Directory.GetDirectories(options.Mesh.DataDirectory, "host", SearchOption.AllDirectories), static folder => Directory.Delete(folder, recursive: true));

        await _mesh.StartAsync(options);

        await MeshFixture.Eventually("it is noticed", () => _mesh.Backend(other).StoreWatch?.Name != former);
        Assert.Contains(_mesh.Warnings.Texts, text => text.Contains($"uses store {_mesh.Backend(other).StoreWatch?.Name} on host instead of store {former} on host", StringComparison.Ordinal));
        Assert.Equal((true, true), (_mesh.Backend(other).Health.IsDegraded, other.Health().IsReady));
        Assert.Equal(Outcome.Persisted, (await _mesh.PublishAsync(other, 1)).Outcome);
    }

    [Fact]
    [Expects(LogEvent.StoreReplaced)]
    public async Task Another_server_is_reported_across_restarts_until_the_former_one_is_back()
    {
        await using var first = await ServerKit.StartAsync();
        await using var second = await ServerKit.StartAsync();
        await UseAsync(first);

        Assert.Contains("whose messages are missing", await UseAsync(second), StringComparison.Ordinal);
        Assert.Contains("whose messages are missing", await UseAsync(second), StringComparison.Ordinal);
        Assert.Null(await UseAsync(first));
        Assert.Equal(1, _mesh.Warnings.Count(LogEvent.StoreReplaced));
    }

    [Fact]
    public async Task A_copy_explains_another_server()
    {
        await using var first = await ServerKit.StartAsync();
        await using var second = await ServerKit.StartAsync();
        await UseAsync(first);
        await using (var source = await CopyEndpoint.OpenAsync(first.Url, isSource: true, default))
        await using (var target = await CopyEndpoint.OpenAsync(second.Url, isSource: false, default))
        {
            await new ChannelCopy(source, target, new CopySettings("chirps"), static _ => { }).CopyAsync(DurableChannels.Broadcast, default);
        }

        Assert.Null(await UseAsync(second));
    }

    [Fact]
    public async Task A_moved_store_is_the_same_one()
    {
        var nodes = await _mesh.StartAsync("host", "other");
        var name = await NameAsync(nodes[1]);

        await _mesh.Host(nodes[0]).MoveAsync(MemberId.Parse("other"), default);
        await _mesh.AllUseAsync("other", nodes);

        var link = _mesh.Link(nodes[0]);
        Assert.Contains(name, (await link.IdentifyAsync(link.Store!, isFresh: true, default)).Names);
    }

    [Fact]
    [Expects(LogEvent.StoreReplaced)]
    public async Task A_store_with_the_channels_of_another_cluster_is_reported_by_its_host()
    {
        var options = _mesh.Options("host");
        var host = await _mesh.StartAsync(options);
        await NameAsync(host);
        await host.DisposeAsync();
        File.Delete(Path.Combine(options.Mesh.DataDirectory, "outbox", "host", "store"));
        options = _mesh.Options("host");
        options.Backends.Iggy.Stream = "renamed";

        host = await _mesh.StartAsync(options);
        await NameAsync(host);

        Assert.Contains("new channels for cluster renamed instead of the channels of cluster chirps", _mesh.Channels(host).Status.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_replacement_is_shown_for_an_hour()
    {
        var time = new Microsoft.Extensions.Time.Testing.FakeTimeProvider();
        var host = (await _mesh.StartAsync("host"))[0];
        await using var unconnected = new IggyStoreLink(host, time, _mesh.Warnings);
        await using var watch = new StoreWatch(unconnected, _mesh.Directory, time, new WarningLog());
        watch.ReportOtherClusters(["former"]);

        time.Advance(TimeSpan.FromMinutes(59));
        Assert.NotNull(watch.Problem);
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Null(watch.Problem);
    }

    private async Task<string> NameAsync(MeshNode node)
    {
        await MeshFixture.Eventually("the node knows its store", () => _mesh.Backend(node).StoreWatch?.Name is not null);
        return _mesh.Backend(node).StoreWatch!.Name!;
    }

    /// <summary>Runs a node until it has compared a server with the one that it remembers.</summary>
    /// <returns>The problem in its status.</returns>
    private async Task<string?> UseAsync(ServerKit server)
    {
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = server.Url;
        await using var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);
        var link = _mesh.Link(node);
        var identity = await link.IdentifyAsync(link.Store!, isFresh: false, default);
        await MeshFixture.Eventually("it is compared", () => _mesh.Backend(node).StoreWatch?.Name == identity.Name);
        return _mesh.Channels(node).Status.Problem;
    }
}
