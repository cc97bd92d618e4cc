using Chirps.Channels.Groups;
using Chirps.Channels.Reading;
using Chirps.Channels.Retries;
using Chirps.Grains.Cluster;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Streams.Filtering;

namespace Chirps.Grains.EventStream;

/// <summary>The parts of one provider in a silo, and what they share. It needs the running node. Any thread.</summary>
internal sealed class DeliveryServices
{
    public DeliveryServices(string provider, string channel, RetryRule retry, IServiceProvider silo, CancellationToken stopping)
    {
        (Provider, Channel, Retry, Silo, Stopping) = (provider, channel, retry, silo, stopping);
        Options = silo.GetOptionsByName<ChirpsStreamProviderOptions>(provider);
        Cluster = silo.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId;
        Messaging = silo.GetRequiredService<IOptions<SiloMessagingOptions>>().Value;
        Orleans = silo.GetRequiredService<OrleansStreams>();
        Silos = silo.GetRequiredService<IClusterMembershipService>();
        Serializer = silo.GetRequiredService<Serializer>();
        Filter = silo.GetKeyedService<IStreamFilter>(provider);
        LifeCycle = silo.GetRequiredService<HandlerLifeCycle>();
        Node = silo.GetRequiredService<INodeContext>();
        Reading = silo.GetRequiredService<IggyBackendFactory>().Reading;
        Failures = silo.GetRequiredService<Mesh>().FailuresOf(channel, DurableChannels.ProviderGroup);
        Log = silo.GetRequiredService<RepeatedWarnings>().CreateLogger<EventReader>();
        Table = silo.GetRequiredService<TableCopy>();
        Peers = new ProviderPeers(this);
        Registry = new SubscriptionRegistry(this);
        Explicit = new ExplicitSubscriptions(this);
        Classes = new SubscriberClasses(this);
        Older = new OlderSilos(this);
        Outsiders = new OutsideReaders(this);
        Calls = new SubscriberCalls(this);
    }

    public string Provider { get; }

    public string Channel { get; }

    public string Cluster { get; }

    public ChirpsStreamProviderOptions Options { get; }

    public SiloMessagingOptions Messaging { get; }

    public RetryRule Retry { get; }

    public IServiceProvider Silo { get; }

    public CancellationToken Stopping { get; }

    public OrleansStreams Orleans { get; }

    public IClusterMembershipService Silos { get; }

    public Serializer Serializer { get; }

    public IStreamFilter? Filter { get; }

    public HandlerLifeCycle LifeCycle { get; }

    public INodeContext Node { get; }

    public ReadServices Reading { get; }

    public TimeProvider Time => Reading.Time;

    public FailureReports Failures { get; }

    public ILogger Log { get; }

    public TableCopy Table { get; }

    public ClassOutages Outages { get; } = new();

    public ProviderPeers Peers { get; }

    public SubscriptionRegistry Registry { get; }

    public ExplicitSubscriptions Explicit { get; }

    public SubscriberClasses Classes { get; }

    public OlderSilos Older { get; }

    public OutsideReaders Outsiders { get; }

    public SubscriberCalls Calls { get; }
}
