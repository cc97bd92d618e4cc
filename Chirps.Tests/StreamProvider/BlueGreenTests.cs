using System.Collections.Concurrent;
using Chirps.Tests.Cluster;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Storage;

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
        ConcurrentDictionary<string, (byte[] State, string Tag)> records = new();
        Action<ISiloBuilder>? storage = hasPubSubStore
            ? silo => silo.Services.AddKeyedSingleton<IGrainStorage>(StreamCluster.Events, (services, _) => new PersistentStorage(records, services.GetRequiredService<Serializer>()))
            : null;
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
}
