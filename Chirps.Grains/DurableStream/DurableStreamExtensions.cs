using Chirps.Grains.Delivery;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.Providers;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Adds the provider of durable streams to a silo or a client.</summary>
public static class DurableStreamExtensions
{
    /// <summary>Adds provider <see cref="ChirpsStreams.DurableProvider"/>. Explicit subscriptions need grain storage <c>PubSubStore</c>.</summary>
    /// <param name="silo">The silo.</param>
    /// <param name="options">Creates the options when the provider starts.</param>
    public static ISiloBuilder AddChirpsDurableStreams(this ISiloBuilder silo, Func<IServiceProvider, DurableStreamOptions> options)
    {
        ArgumentNullException.ThrowIfNull(silo);
        Register(silo.Services, options);
        StreamStop.AddTo(silo.Services);
        DurableDeliveryFilter.AddTo(silo.Services, isSilo: true);
        silo.Services.TryAddSingleton<LateClients>();
        silo.Services.TryAddSingleton<LeadFilter>();
        silo.Services.TryAddSingleton<SubscriptionStart>();
        silo.Services.TryAddSingleton<SubscriptionReaders>();
        AddOutgoingFilters(silo.Services);
        silo.Services.TryAddSingleton<OrleansStreams>();
        silo.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IIncomingGrainCallFilter, SubscriptionFilter>());
        silo.AddPersistentStreams(ChirpsStreams.DurableProvider, CreateForSilo, static streams =>
        {
            streams.ConfigurePullingAgent(agent => agent.Configure<DurableStreamOptions>((settings, durable) =>
            {
                settings.GetQueueMsgsTimerPeriod = durable.Reading.PollInterval;
                settings.MaxEventDeliveryTime = durable.DeliveryTimeMax;
            }));
            streams.ConfigureBackoffProvider(static (services, _) => (IMessageDeliveryBackoffProvider)new DurableBackoff(
                services.GetRequiredService<DurableStreamOptions>(), services.GetRequiredService<DurableStreamMetrics>(), services.GetService<HandlerLifeCycle>()));
            streams.ConfigureBackoffProvider(static (_, _) => (IQueueReaderBackoffProvider)new DurableReadBackoff());
        });
        UnfitKeys.AddTo(silo.Services);
        EarlyObservers.AddTo(silo.Services);
        return silo;
    }

    /// <summary>
    /// Adds provider <see cref="ChirpsStreams.DurableProvider"/> to a client, which publishes directly to the server and reads through the silo.
    /// <c>AddChirpsStreams</c> alone publishes through the silo, and needs no options.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="options">Creates the options when the provider starts.</param>
    public static IClientBuilder AddChirpsDurableStreams(this IClientBuilder client, Func<IServiceProvider, DurableStreamOptions> options)
    {
        ArgumentNullException.ThrowIfNull(client);
        Register(client.Services, options);
        ClientSubscriptions.AddTo(client.Services, ChirpsStreams.DurableProvider);
        DurableDeliveryFilter.AddTo(client.Services);
        if (!client.HasDurableProvider())
        {
            return client.AddPersistentStreams(ChirpsStreams.DurableProvider, Create, static _ => { });
        }

        // AddChirpsStreams has added the provider. The last registration of its adapter wins.
        client.Services.AddKeyedSingleton<IQueueAdapterFactory>(ChirpsStreams.DurableProvider, static (services, name) => Create(services, (string)name!));
        return client;
    }

    /// <summary>Filters only the calls of streams, so that other calls stay as fast as they are.</summary>
    private static void AddOutgoingFilters(IServiceCollection services)
    {
        FilteredReferences.AddTo(services, OrleansTypes.Find(OrleansTypes.Consumer), static built =>
        [
            built.GetRequiredService<LeadFilter>(),
            built.GetRequiredService<SubscriptionReaders>(),
            new CrashFilter(built),
            new MeshStream.MissedEventsFilter(built),
            new GrainFailureFilter(),
            built.GetRequiredService<LateClients>(),
            .. built.GetServices<IOutgoingGrainCallFilter>(),
        ]);
        FilteredReferences.AddTo(services, OrleansTypes.Find(OrleansTypes.Rendezvous), static built =>
        [
            built.GetRequiredService<UnfitKeys>(), built.GetRequiredService<LateClients>(), built.GetRequiredService<SubscriptionStart>(),
            .. built.GetServices<IOutgoingGrainCallFilter>(), new EventStream.SubscriptionStart(built),
        ]);
    }

    private static void Register(IServiceCollection services, Func<IServiceProvider, DurableStreamOptions> options)
    {
        services.AddMetrics();
        services.AddSingleton(provider =>
        {
            var created = options(provider);
            created.Retry = provider.GetService<StreamRetryOptions>() ?? created.Retry;
            created.ServiceReader = created.Reader is null ? DurableChannels.ReaderOfService(provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId) : null;
            return created;
        });
        services.TryAddSingleton<DurableStreamMetrics>();
    }

    private static DurableAdapter CreateForSilo(IServiceProvider services, string name)
    {
        SubscriptionFilter.CheckOrleans(services);
        var adapter = Create(services, name);
        services.GetRequiredService<StreamStop>().Add(adapter.Stop);
        services.GetRequiredService<StreamStop>().Add(services.GetRequiredService<LateClients>().Stop);
        return adapter;
    }

    private static DurableAdapter Create(IServiceProvider services, string name) => new(
        name,
        services.GetRequiredService<DurableStreamOptions>(),
        services.GetRequiredService<DurableStreamMetrics>(),
        services,
        services.GetService<RepeatedWarnings>() ?? services.GetRequiredService<ILoggerFactory>().Guarded());
}
