using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Consumers;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Streams;
using Orleans.Streams.Filtering;

namespace Chirps.Grains.EventStream;

/// <summary>What the streams of one provider share in a silo. Any thread.</summary>
internal sealed class DeliveryServices(string provider, string channel, ChirpsStreamProviderOptions options, RetryRule retry, ImplicitClasses classes, IServiceProvider services)
{
    private readonly IStreamPubSub _implicit = OrleansStreams.ImplicitPubSub(services, classes);

    public string Provider => provider;

    public string Channel => channel;

    public int Partitions => options.Partitions;

    public RetryRule Retry => retry;

    public OrleansStreams Orleans { get; } = services.GetRequiredService<OrleansStreams>();

    public IStreamPubSub Explicit { get; } = OrleansStreams.PubSub(services, StreamPubSubType.ExplicitGrainBasedOnly);

    public Serializer Serializer { get; } = services.GetRequiredService<Serializer>();

    public IStreamFilter? Filter { get; } = services.GetKeyedService<IStreamFilter>(provider);

    public IDurableChannels Channels { get; } = services.GetRequiredService<IDurableChannels>();

    public TimeProvider Time { get; } = services.GetRequiredService<TimeProvider>();

    /// <summary>How long a client may be unreachable. Orleans calls it unavailable as soon as its gateway stops, although it connects again.</summary>
    public TimeSpan ClientGrace { get; } = 2 * services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ClientDropTimeout;

    public Losses Losses { get; } = services.GetRequiredService<Losses>();

    public ILogger Log { get; } = services.GetRequiredService<RepeatedWarnings>().CreateLogger<EventReader>();

    /// <summary>Changes when silos come or go. They may bring other classes with implicit subscriptions.</summary>
    public MajorMinorVersion ClusterVersion => classes.Current.Version;

    /// <summary>Returns the explicit and implicit subscriptions of a stream.</summary>
    public async Task<List<PubSubSubscriptionState>> SubscriptionsAsync(QualifiedStreamId stream, CancellationToken cancellationToken)
    {
        List<PubSubSubscriptionState> found = [];
        if (options.PubSubType != StreamPubSubType.ImplicitOnly)
        {
            found.AddRange(await Orleans.ExplicitSubscriptionsAsync(stream).WaitAsync(cancellationToken));
        }

        if (options.PubSubType != StreamPubSubType.ExplicitGrainBasedOnly)
        {
            await classes.KnownAsync(cancellationToken);

            // For implicit subscriptions, this registers nothing.
            found.AddRange(await _implicit.RegisterProducer(stream, default));
        }

        return found;
    }
}
