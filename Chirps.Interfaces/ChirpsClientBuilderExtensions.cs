using Chirps.Grains.DurableStream;
using Chirps.Grains.EventStream;
using Chirps.Grains.MeshStream;
using Chirps.Grains.Nodes;
using Chirps.Grains.Settings;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Streams;

namespace Chirps.Grains;

/// <summary>Gives a client outside the silos the streams of the mesh.</summary>
public static class ChirpsClientBuilderExtensions
{
    /// <summary>Adds the stream providers <see cref="ChirpsStreams.Provider"/>, to read, and <see cref="ChirpsStreams.DurableProvider"/>, to read and publish.</summary>
    public static IClientBuilder AddChirpsStreams(this IClientBuilder client)
    {
        ArgumentNullException.ThrowIfNull(client);
        AddressedReferences.AddTo(client.Services);
        ClientSubscriptions.AddTo(client.Services, ChirpsStreams.Provider);
        ClientSubscriptions.AddTo(client.Services, ChirpsStreams.DurableProvider);
        DurableDeliveryFilter.AddTo(client.Services);
        client.AddPersistentStreams(ChirpsStreams.Provider, static (_, name) => new ClientStreamAdapter(name), static _ => { });
        return client.HasDurableProvider()
            ? client
            : client.AddPersistentStreams(ChirpsStreams.DurableProvider, static (services, name) => new DurableClientAdapter(name, services), static _ => { });
    }

    /// <summary>Adds a stream provider that the silos have from <c>AddChirpsStreams(name)</c>. The client publishes and reads through them, so it needs no access to the durable server.</summary>
    /// <param name="client">The client.</param>
    /// <param name="name">The name of the provider.</param>
    public static IClientBuilder AddChirpsStreams(this IClientBuilder client, string name)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (ProviderSettings.HasStreams(client.Services, name))
        {
            return client;
        }

        EventStreamAdapter.CheckName(client.Services, name);
        ClientSubscriptions.AddTo(client.Services, name);
        DurableDeliveryFilter.AddTo(client.Services);
        return client.AddPersistentStreams(name, CreateAdapter, static _ => { });

        static EventStreamAdapter CreateAdapter(IServiceProvider services, string name)
        {
            var publishing = new ClientPublishing<IEventPublisherGrain>(services, grains => grains.GetGrain<IEventPublisherGrain>(name), "0.4.0");
            return new(name, services.GetRequiredService<Serializer>(), entry => publishing.CallAsync(name, entry.Payload.Length, publisher => publisher.Publish(entry)));
        }
    }

    /// <summary>Whether provider <see cref="ChirpsStreams.DurableProvider"/> is registered. Orleans would start it once for each registration.</summary>
    internal static bool HasDurableProvider(this IClientBuilder client)
        => client.Services.Any(static service => service.ServiceType == typeof(IStreamProvider) && service.ServiceKey is ChirpsStreams.DurableProvider);
}
