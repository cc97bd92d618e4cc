using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Two deletions of one offset at the same time crash servers of a cluster of Iggy 0.9.0-edge.5.</summary>
[Trait("Group", "processes")]
public sealed class OffsetDeletionTests : IAsyncLifetime
{
    private readonly List<IggyStore> _nodes = [];
    private ImitatedCluster? _cluster;

    private IggyClient Client => _nodes[0].Client;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(static node => node.Client.DisposeAsync().AsTask()));
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    [IndependentServerFact]
    public async Task The_imitation_crashes_like_the_server()
    {
        await StartAsync();
        await _nodes[0].StoreProgressAsync("t", 0, "reader", 1, default);

        var deletions = _nodes.Select(static node => node.Client.WithTimeout(TimeSpan.FromSeconds(5)).DeleteOffsetAsync(IggyConsumer.Of("reader"), "s", "t", 0).AsTask());
        await Assert.ThrowsAsync<IggyException>(() => Task.WhenAll(deletions));

        Assert.Equal(1, await _cluster!.CrashesAsync());
    }

    [IndependentServerFact]
    public async Task Nodes_that_search_for_a_primary_at_once_crash_no_server_and_leave_nothing_behind()
    {
        await StartAsync();

        await Task.WhenAll(_nodes.Select(static node => node.DescribeAsync("t", ExactEnds.All, default)));

        Assert.Equal(0, await _cluster!.CrashesAsync());
        Assert.Equal(["chirps.route/a", "chirps.route/b", "chirps.route/c"], await RecordsAsync());
        await _nodes[1].Client.DisposeAsync();
        Assert.Equal(["chirps.route/a", "chirps.route/c"], await RecordsAsync());
    }

    [IndependentServerFact]
    public async Task Nodes_that_remove_one_reader_at_once_crash_no_server()
    {
        await StartAsync();
        await _nodes[0].StoreProgressAsync("t", 0, "reader", 1, default);

        await Task.WhenAll(_nodes.Select(static node => node.StoreProgressAsync("t", 0, "reader", 0, default)));

        Assert.Equal(0, await _cluster!.CrashesAsync());
        Assert.Null(await _nodes[0].LoadProgressAsync("t", 0, "reader", default));
        Assert.DoesNotContain(await RecordsAsync(), static name => name.StartsWith("chirps.deleting/", StringComparison.Ordinal));
    }

    [IndependentServerFact]
    public async Task A_deletion_that_may_still_run_is_repeated_by_no_node()
    {
        await StartAsync();
        await _nodes[0].StoreProgressAsync("t", 0, "reader", 1, default);
        await _cluster!.RunAsync("fail 122 57");

        Assert.True((await Assert.ThrowsAsync<StoreException>(() => _nodes[0].StoreProgressAsync("t", 0, "reader", 0, default))).MayHaveTakenEffect);
        var refusal = await Assert.ThrowsAsync<StoreException>(() => _nodes[1].StoreProgressAsync("t", 0, "reader", 0, default));

        Assert.Contains("may still be running", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(1ul, await _nodes[0].LoadProgressAsync("t", 0, "reader", default));
    }

    [IndependentServerFact]
    public async Task A_send_that_a_cluster_does_not_accept_is_not_blamed_on_its_disk()
    {
        await StartAsync();
        await _cluster!.RunAsync("fail 101 58 1000000");

        var refusal = await Assert.ThrowsAsync<IggyException>(() => Client.FailingAtOnce().SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(2)).AsTask());

        Assert.EndsWith("electing a primary. If this lasts, see their logs.", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Starts three clients that know the primary of a partition with one message. Deletions take long enough to overlap.</summary>
    private async Task StartAsync()
    {
        _cluster = await ImitatedCluster.StartAsync("--release", "0.9-edge", "--change", "0", "--commit", "0.2", "--lag", "0");
        _nodes.AddRange("abc".Select(name => new IggyStore(new IggyClient(_cluster.Options with { SearchName = $"{name}" }), "s")));
        await _nodes[0].EnsureAsync("t", new ChannelLayout(1, TimeSpan.Zero), default);
        foreach (var node in _nodes)
        {
            await node.Client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        }
    }

    private async Task<List<string>> RecordsAsync() => [.. (await _nodes[0].ListReadersAsync("t", default)).Select(static record => record.Name).Order()];
}
