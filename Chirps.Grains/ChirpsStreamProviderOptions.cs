using Chirps.Node;
using Orleans.Streams;

namespace Chirps.Grains;

/// <summary>Options of a stream provider that <c>AddChirpsStreams(name)</c> adds. Use the same ones on every silo.</summary>
public sealed class ChirpsStreamProviderOptions
{
    /// <summary>The number of partitions of the provider's channel, from 1 to 1,000. One silo reads each. It applies when the channel is created.</summary>
    /// <value>8.</value>
    public int Partitions { get; set; } = 8;

    /// <summary>How long events are kept at least, handled or not. Zero keeps them forever. It also applies to an existing channel.</summary>
    /// <value><see langword="null"/>: a new channel keeps events for 7 days, and an existing one stays as it is.</value>
    [Retention]
    public TimeSpan? Retention { get; set; }

    /// <summary>How an event is delivered again after a subscriber has failed. After the last attempt it becomes a dead letter.</summary>
    /// <value><see langword="null"/>: as in <c>Chirps:Backends:Iggy:StreamRetry</c>, for 10 minutes.</value>
    public RetryOptions? Retry { get; set; }

    /// <summary>How many calls to subscribed grains one silo makes at a time. A call no longer counts after 5 seconds, and each grain class can always get one.</summary>
    /// <value>256.</value>
    public int ConcurrentCallsMax { get; set; } = 256;

    /// <summary>How many waiting events of a stream one call can deliver, if their request contexts are equal. Events that were published as a batch always stay together.</summary>
    /// <value>1.</value>
    public int EventsPerCallMax { get; set; } = 1;

    /// <summary>The kinds of subscriptions. With a persistent <c>PubSubStore</c>, <see cref="StreamPubSubType.ImplicitOnly"/> saves one grain and one read of the storage for each stream.</summary>
    /// <value>Explicit and implicit ones.</value>
    public StreamPubSubType PubSubType { get; set; } = StreamPubSubType.ExplicitGrainBasedAndImplicit;
}
