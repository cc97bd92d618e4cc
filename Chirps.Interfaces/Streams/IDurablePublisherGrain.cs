using Orleans.Concurrency;

namespace Chirps.Grains.DurableStream;

/// <summary>Publishes to durable streams for clients, which have no connection to the durable server. Silos up to 0.3.0 lack this grain.</summary>
[Alias("Chirps.IDurablePublisherGrain")]
internal interface IDurablePublisherGrain : IGrainWithIntegerKey
{
    /// <summary>Completes when the server has stored all entries.</summary>
    /// <exception cref="DurablePublishException">Not all entries were stored, or that is unknown.</exception>
    /// <exception cref="ArgumentException">A name or key is empty or too long; nothing was stored.</exception>
    [AlwaysInterleave, Alias("Publish")]
    Task Publish(string channel, [Immutable] DurableEntry[] entries);
}
