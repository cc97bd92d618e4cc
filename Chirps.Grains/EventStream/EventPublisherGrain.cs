using Chirps.Grains.EventStream;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;

// The manual selects the grains of Chirps by this namespace, to exclude them from silos without a node.
namespace Chirps.Grains;

/// <summary>Stores the events of a client through the provider of its gateway.</summary>
[StatelessWorker(1), Reentrant, GrainType("chirps.event-publisher")]
internal sealed class EventPublisherGrain : Grain, IEventPublisherGrain
{
    public Task Publish(DurableEntry entry)
    {
        var name = this.GetPrimaryKeyString();
        return ServiceProvider.GetKeyedService<EventChannel>(name)?.StoreAsync(entry)
            ?? throw new DurablePublishException($"Silo {RuntimeIdentity} lacks this stream provider. Call AddChirpsStreams(\"{name}\") on every silo.", mayHaveBeenStored: false);
    }
}
