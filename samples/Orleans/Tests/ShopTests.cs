using System.Text;
using Chirps;
using Chirps.Testing;
using Orleans.Streams;
using Orleans.TestingHost;
using Xunit;

namespace Shop;

public sealed class ShopTests
{
    [Fact]
    public async Task Orders_are_billed_after_a_silo_is_killed()
    {
        var builder = new TestClusterBuilder(2) { Options = { GatewayPerSilo = false } };
        using var mesh = builder.AddChirps(); // node-1 and node-2, and the streams of the client
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        await mesh.JoinedAsync();
        await cluster.Client.GetGrain<IBillingGrain>(0).Start();
        var durable = cluster.Client.GetStreamProvider(ChirpsStreams.DurableProvider);
        var invoice = new TaskCompletionSource<string>();
        await durable.GetStream<DurableEntry>(ChirpsStreams.Durable("invoices")).SubscribeAsync(
            (entry, _) => Task.FromResult(invoice.TrySetResult(Encoding.UTF8.GetString(entry.Payload.Span))), DurableToken.Beginning);

        await cluster.KillSiloAsync(cluster.SecondarySilos[0]);
        await mesh.SeenAsync(observer: 0, node: 1, MemberState.Dead);
        await durable.GetStream<DurableEntry>(ChirpsStreams.Durable("orders")).OnNextAsync(new DurableEntry("tea"u8.ToArray()));

        Assert.Equal("tea was billed on node-1", await invoice.Task.WaitAsync(TimeSpan.FromMinutes(2)));
        Assert.Equal(MemberState.Dead, (await cluster.Client.GetGrain<INodeGrain>("node-2").Info())?.State);
    }
}
