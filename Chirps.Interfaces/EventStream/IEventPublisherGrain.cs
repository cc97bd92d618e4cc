using Orleans.Concurrency;

namespace Chirps.Grains.EventStream;

/// <summary>Stores the events of clients, which have no connection to the durable server. Its key is the name of the provider. Silos up to 0.4.0 lack this grain.</summary>
[Alias("Chirps.IEventPublisherGrain")]
internal interface IEventPublisherGrain : IGrainWithStringKey
{
    /// <summary>Completes when the server has stored the message.</summary>
    /// <exception cref="DurablePublishException">It was not stored, or that is unknown.</exception>
    [AlwaysInterleave, Alias("Publish")]
    Task Publish(DurableEntry entry);
}
