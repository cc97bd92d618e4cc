using Chirps.Grains.EventStream;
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
        await MeshFixture.Eventually("both own partitions", async ()
            => (await blue.Channels.LagAsync(blue.Channel)).Single(static reader => reader.IsGroup).Partitions
                .CountBy(static one => one.Owner ?? "").Count(static owner => owner is { Key.Length: > 0, Value: 4 }) == 2);
        await Task.WhenAll(streams.Select(stream => green.Auditor($"new {stream}").Subscribe(stream)));

        await Task.WhenAll(streams.Select(stream => blue.PublishAsync(stream, 1, 2)));
        await blue.DrainAsync();
        await green.StopAsync();
        await Task.WhenAll(streams.Select(stream => blue.PublishAsync(stream, 3)));

        await Task.WhenAll(streams.Select(stream => blue.Ledger.Of($"old {stream}")).Concat(clients).Select(static inbox => inbox.AssertGetsAsync(1, 2, 3)));
        await Task.WhenAll(streams.Select(stream => blue.Ledger.Of($"new {stream}").AssertGetsAsync(3)));
        Assert.All(streams, stream => Assert.Equal([[1, 2], [1, 2], []], new[] { green.Ledger.Of(stream).Items, green.Ledger.Of($"new {stream}").Items, green.Ledger.Of($"old {stream}").Items }));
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

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_grain_waits_for_its_own_backlog_in_the_other_cluster_and_not_for_that_of_other_grains()
    {
        await using var staying = new StreamCluster { Silos = 1 };
        await using var leaving = new StreamCluster { Silos = 1, Beside = staying };
        var prices = StreamId.Create("prices", "tea");
        await staying.InitializeAsync();
        await leaving.InitializeAsync();
        leaving.Ledger.Of("behind").Handler = static _ => throw new IOException("database");
        await Task.WhenAll(leaving.Auditor("behind").Subscribe(prices), leaving.Auditor("current").Subscribe(prices));
        await staying.PublishAsync(prices, 1);
        await Task.WhenAll(staying.Auditor("behind").Subscribe(prices), staying.Auditor("current").Subscribe(prices));
        await staying.PublishAsync(prices, 2);
        await staying.Ledger.Of("current").AssertGetsAsync(2);

        await leaving.StopAsync();
        await staying.DrainAsync();

        Assert.Equal([1, 2], staying.Ledger.Of("behind").Items);
        Assert.Equal([2], staying.Ledger.Of("current").Items);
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
}
