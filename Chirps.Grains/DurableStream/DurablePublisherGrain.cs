using Chirps.Grains.DurableStream;
using Orleans.Concurrency;

// The manual selects the grains of Chirps by this namespace, to exclude them from silos without a node.
namespace Chirps.Grains;

/// <summary>Publishes the entries of a client through the durable stream provider of its gateway.</summary>
[StatelessWorker, Reentrant, GrainType("chirps.durable-publisher")]
internal sealed class DurablePublisherGrain : Grain, IDurablePublisherGrain
{
    public Task Publish(string channel, DurableEntry[] entries)
        => this.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable(channel)).OnNextBatchAsync(entries);
}
