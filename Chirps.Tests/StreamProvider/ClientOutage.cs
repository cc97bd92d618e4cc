using Chirps.Grains.DurableStream;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Tests.StreamProvider;

/// <summary>The effects of a long outage on the client of a cluster.</summary>
internal static class ClientOutage
{
    /// <summary>Ends a subscription without telling the client.</summary>
    public static Task DropAsync<T>(this StreamCluster cluster, StreamSubscriptionHandle<T> handle)
        => OrleansTypes.PubSub(cluster.Orleans.Silos[0].ServiceProvider, StreamPubSubType.ExplicitGrainBasedOnly)
            .UnregisterConsumer(GuidId.GetGuidId(handle.HandleId), new(handle.ProviderName, handle.StreamId));

    /// <summary>Tells the client that it has lost its connection, and has one again.</summary>
    public static void Reconnect(this StreamCluster cluster)
    {
        var observer = cluster.Orleans.Client.ServiceProvider.GetRequiredService<ClientSubscriptions>();
        observer.NotifyClusterConnectionLost();
        observer.NotifyGatewayCountChanged(1, 0, connectionRecovered: true);
    }
}
