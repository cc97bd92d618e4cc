using Orleans.Concurrency;
using Orleans.Services;

namespace Chirps.Grains.Cluster;

/// <summary>Calls between the silos of one Orleans cluster. A silo of an older version lacks this service and does not answer.</summary>
[Alias("Chirps.IClusterService")]
internal interface IClusterService : IGrainService
{
    /// <summary>Exchanges what the two silos know.</summary>
    [AlwaysInterleave, Alias("Greet")]
    Task<SiloHandshake> Handshake(SiloHandshake handshake);

    /// <summary>Stores the changed subscriptions of a stream.</summary>
    [AlwaysInterleave, Alias("Put")]
    Task Put(SubscriptionEntry entry);

    /// <summary>Stores a page of what this silo lacks, because it is new or did not answer in time.</summary>
    /// <param name="entries">The entries.</param>
    /// <param name="changed">The keys of those with new or ended subscriptions, of which Orleans did not notify this silo.</param>
    [AlwaysInterleave, Alias("CatchUp")]
    Task CatchUp(SubscriptionEntry[] entries, string[] changed);

    /// <summary>Reports that the pages after a handshake have all arrived. Silos up to 0.5.0 lack this call.</summary>
    /// <param name="sender">The silo that has sent them.</param>
    /// <param name="isComplete">Whether it had all entries of the cluster.</param>
    [AlwaysInterleave, Alias("Copied")]
    Task Copied(SiloAddress sender, bool isComplete);

    /// <summary>Announces the observer.</summary>
    [AlwaysInterleave, Alias("Observe")]
    Task Observe(SiloInfo observer, uint term);

    /// <summary>Reports messages to all nodes that the calling silo has published to the cluster.</summary>
    [AlwaysInterleave, Alias("Told")]
    Task Published(Guid[] ids);

    /// <summary>Delivers events for a silo that cannot do it itself yet. A call without events waits for a moment until the earlier ones are delivered.</summary>
    /// <returns>Whether this silo can deliver them. Without events: whether the earlier ones are delivered.</returns>
    [AlwaysInterleave, Alias("Deliver")]
    Task<bool> Deliver(StreamId stream, object[] events);
}
