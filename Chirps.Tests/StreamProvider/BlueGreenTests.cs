using Chirps.Grains.EventStream;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Orleans.Providers.Streams.Common;

namespace Chirps.Tests.StreamProvider;

/// <summary>Two clusters with one <c>ServiceId</c> share the partitions. Each has its own ledger.</summary>
[Trait("Group", "waits")]
public sealed class BlueGreenTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_subscriber_is_served_in_its_own_cluster_as_long_as_that_runs(bool hasPubSubStore)
    {
        var storage = hasPubSubStore ? StreamCluster.NewPubSubStore() : null;
        await using var blue = new StreamCluster { Silos = 1, Configure = storage + StreamCluster.Without<AccountReader> };
        await using var green = new StreamCluster { Silos = 1, Configure = storage, Beside = blue };
        StreamId[] streams = [.. Enumerable.Range(1, 24).Select(static number => StreamId.Create(AccountReader.Namespace, new Guid(number, 0, 0, new byte[8])))];
        await blue.InitializeAsync();
        await Task.WhenAll(streams.Select(stream => blue.Auditor($"old {stream}").Subscribe(stream)));
        var clients = await Task.WhenAll(streams.Select(stream => blue.SubscribeAsync<int>(stream)));
        await green.InitializeAsync();
        await SharedAsync(blue);
        await Task.WhenAll(streams.Select(stream => green.Auditor($"new {stream}").Subscribe(stream)));

        await Task.WhenAll(streams.Select(stream => blue.PublishAsync(stream, 1, 2)));
        await blue.DrainAsync();
        await green.StopAsync();
        await Task.WhenAll(streams.Select(stream => blue.PublishAsync(stream, 3)));

        await Task.WhenAll(streams.Select(stream => blue.Ledger.Of($"old {stream}")).Concat(clients).Select(static inbox => inbox.AssertGetsAsync(1, 2, 3)));
        await Task.WhenAll(streams.Select(stream => blue.Ledger.Of($"new {stream}").AssertGetsAsync(3)));
        Assert.All(streams, stream => Assert.Equal([[1, 2], [1, 2], []], new[] { green.Ledger.Of(stream).Items, green.Ledger.Of($"new {stream}").Items, green.Ledger.Of($"old {stream}").Items }));
    }

    /// <summary>The nodes of both meshes have the same names.</summary>
    [Fact]
    [Expects(LogEvent.DurableHeldUp)]
    public async Task A_cluster_in_another_mesh_takes_no_events_and_says_so_until_the_first_one_has_stopped()
    {
        await using var server = await ServerKit.StartAsync();

        // It renews its session only every 10 s, so the other cluster's grains subscribe before that one knows whether it runs.
        await using var blue = new StreamCluster { Silos = 1, ServerUrl = server.Url, Node = static options => options.Backends.Iggy.ClaimTimeout = TimeSpan.FromSeconds(40) };
        await using var green = new StreamCluster { Silos = 2, ServerUrl = server.Url };
        StreamId[] streams = [.. Enumerable.Range(1, 16).Select(static number => StreamId.Create("prices", $"{number}"))];
        await blue.InitializeAsync();
        await Task.WhenAll(streams.Select(stream => blue.Orleans.Client.GetGrain<IPrompted>($"{stream}").Subscribe(stream)));
        await blue.DrainAsync();
        await green.InitializeAsync();
        await Task.WhenAll(streams.Select(stream => green.Orleans.Client.GetGrain<IPrompted>($"{stream}").Subscribe(stream)));
        var client = await green.SubscribeAsync<int>(streams[0]);
        Inbox<int>[] late = [client, .. streams.Select(stream => green.Ledger.Of($"{stream}"))];

        await MeshFixture.Eventually("its subscribers are told", () => late.All(static inbox => !inbox.Errors.IsEmpty));
        await Task.WhenAll(streams.Select(stream => blue.PublishAsync(stream, 1)));

        await Task.WhenAll(streams.Select(stream => blue.Ledger.Of($"{stream}").AssertGetsAsync(1)));
        Assert.Contains("Chirps:Mesh:Seeds", green.Channels.Status.Problem, StringComparison.Ordinal);
        Assert.Null(blue.Channels.Status.Problem);
        await blue.DrainAsync();
        await blue.StopAsync();
        await MeshFixture.Eventually("it reads", () => green.Channels.Status.Problem is null);
        await Task.WhenAll(streams.Select(stream => green.PublishAsync(stream, 2)));
        await Task.WhenAll(late.Select(static inbox => inbox.AssertGetsAsync(2)));
        Assert.All(late, static inbox => Assert.Single(inbox.Errors));
    }

    [Fact]
    public async Task The_backlog_of_a_stopped_cluster_arrives_in_order_and_a_later_one_with_its_id_inherits_nothing()
    {
        await using var staying = new StreamCluster { Silos = 1 };
        await using var leaving = new StreamCluster { Silos = 1, Beside = staying, ClusterId = "blue" };
        var prices = StreamId.Create("prices", "tea");
        await staying.InitializeAsync();
        await leaving.InitializeAsync();
        await Task.WhenAll(leaving.Auditor("both").Subscribe(prices), leaving.Auditor("moving").Subscribe(prices));
        await staying.DrainAsync();
        await staying.Channels.PauseGroupAsync(staying.Channel, "orleans");
        await staying.PublishAsync(prices, 1);
        await staying.Auditor("both").Subscribe(prices);

        await leaving.RestartAsync();
        await staying.Channels.ResumeGroupAsync(staying.Channel, "orleans");
        await staying.PublishAsync(prices, 2);
        await staying.DrainAsync();

        Assert.Equal([[1, 2], [1, 2], []], new[] { staying.Ledger.Of("moving").Items, staying.Ledger.Of("both").Items, leaving.Ledger.Of("both").Items });
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(10, false)]
    [InlineData(1, true)]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_grain_waits_for_its_own_backlog_in_the_other_cluster_and_not_for_that_of_other_grains(int eventsPerCall, bool hasPubSubStore)
    {
        var storage = hasPubSubStore ? StreamCluster.NewPubSubStore() : null;
        await using var staying = new StreamCluster { Silos = 1, Configure = storage, Options = options => options.EventsPerCallMax = eventsPerCall };
        await using var leaving = new StreamCluster { Silos = 1, Configure = storage, Options = staying.Options, Beside = staying };
        StreamId[] streams = [.. Enumerable.Range(1, 16).Select(static number => StreamId.Create("prices", $"{number}"))]; // so that some of their partitions move
        await staying.InitializeAsync();
        await leaving.InitializeAsync();
        await staying.PublishAsync(StreamId.Create("prices", "unread"), 0);
        await SharedAsync(staying);
        await Task.WhenAll(streams.Select(async prices =>
        {
            var (behind, current) = ($"behind {prices}", $"current {prices}");
            leaving.Ledger.Of(behind).Handler = static _ => throw new IOException("database");
            await Task.WhenAll(leaving.Auditor(behind).Subscribe(prices), leaving.Auditor(current).Subscribe(prices));
            await staying.PublishAsync(prices, 1);
            await Task.WhenAll(staying.Auditor(behind).Subscribe(prices), staying.Auditor(current).Subscribe(prices));
            await staying.PublishAsync(prices, 2);
            await staying.Ledger.Of(current).AssertGetsAsync(2);
        }));

        await leaving.StopAsync();
        await staying.DrainAsync();

        // A persistent storage keeps both subscriptions.
        int[] expected = hasPubSubStore ? [1, 2, 2] : [1, 2];
        Assert.All(streams, prices => Assert.Equal(expected, staying.Ledger.Of($"behind {prices}").Items));
        Assert.All(hasPubSubStore ? [] : streams, prices => Assert.Equal([2], staying.Ledger.Of($"current {prices}").Items));
    }

    [Fact]
    public async Task A_backlog_survives_the_stop_of_both_clusters_also_if_the_grain_subscribes_again()
    {
        await using var staying = new StreamCluster { Silos = 1 };
        await using var leaving = new StreamCluster { Silos = 1, Beside = staying };
        var prices = StreamId.Create("prices", "tea");
        await staying.InitializeAsync();
        await leaving.InitializeAsync();
        await SubscribeAsync(staying);
        await staying.DrainAsync();
        await staying.Channels.PauseGroupAsync(staying.Channel, "orleans");
        await staying.PublishAsync(prices, 1, 2);
        await SubscribeAsync(leaving);
        await staying.PublishAsync(prices, 3);

        await leaving.StopAsync();
        await staying.RestartAsync();
        await staying.PublishAsync(prices, 4);
        await staying.Channels.ResumeGroupAsync(staying.Channel, "orleans");
        await staying.DrainAsync();

        Assert.Equal([[1, 2, 3, 4], [1, 2, 3, 4]], new[] { staying.Ledger.Of("resuming").Items, staying.Ledger.Of("forgetful").Items });

        Task SubscribeAsync(StreamCluster cluster) => Task.WhenAll(cluster.Auditor("resuming").Subscribe(prices), cluster.Orleans.Client.GetGrain<IForgetful>("forgetful").Activate());
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp)]
    public async Task A_backlog_before_the_position_of_the_grain_becomes_dead_letters()
    {
        await using var staying = new StreamCluster { Silos = 1 };
        await using var leaving = new StreamCluster { Silos = 1, Beside = staying };
        var prices = StreamId.Create("prices", "tea");
        await staying.InitializeAsync();
        await leaving.InitializeAsync();
        await leaving.Auditor("both").Subscribe(prices);
        await staying.DrainAsync();
        await staying.Channels.PauseGroupAsync(staying.Channel, "orleans");
        await staying.PublishAsync(prices, 1);
        var second = new EventSequenceTokenV2(EventPosition.SequenceOf(3, DateTimeOffset.UtcNow)); // after two notices and one event
        await staying.Auditor("both").SubscribeFrom(prices, second, deactivates: false);
        await staying.PublishAsync(prices, 2);

        await leaving.StopAsync();
        await staying.Channels.ResumeGroupAsync(staying.Channel, "orleans");
        await staying.DrainAsync();

        Assert.Equal([2], staying.Ledger.Of("both").Items);
        Assert.Contains("may have handled later ones", Assert.Single(staying.Ledger.Of("both").Errors).Message, StringComparison.Ordinal);
        Assert.Equal(1, await staying.Channels.ResendAsync($"{staying.Channel}.dead"));
        await staying.Ledger.Of("both").AssertGetsAsync(2, 1);
    }

    private static Task SharedAsync(StreamCluster cluster) => MeshFixture.Eventually("both own partitions", async ()
        => (await cluster.Channels.LagAsync(cluster.Channel)).Where(static reader => reader.IsGroup).SelectMany(static group => group.Partitions)
            .CountBy(static one => one.Owner ?? "").Count(static owner => owner is { Key.Length: > 0, Value: 4 }) == 2);
}
