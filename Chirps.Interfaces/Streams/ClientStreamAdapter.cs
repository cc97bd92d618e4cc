using Orleans.Streams;

namespace Chirps.Grains.MeshStream;

/// <summary>A stream provider without queues, as in a client, to which the silos deliver. Derived classes can publish.</summary>
internal class ClientStreamAdapter(string name) : IQueueAdapterFactory, IQueueAdapter
{
    public string Name { get; } = name;

    public virtual bool IsRewindable => false;

    public virtual StreamProviderDirection Direction => StreamProviderDirection.ReadOnly;

    public Task<IQueueAdapter> CreateAdapter() => Task.FromResult<IQueueAdapter>(this);

    public IQueueAdapterCache GetQueueAdapterCache() => throw SiloOnly();

    public IStreamQueueMapper GetStreamQueueMapper() => throw SiloOnly();

    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) => throw SiloOnly();

    public IQueueAdapterReceiver CreateReceiver(QueueId queueId) => throw SiloOnly();

    public virtual Task QueueMessageBatchAsync<T>(StreamId streamId, IEnumerable<T> events, StreamSequenceToken? token, Dictionary<string, object>? requestContext) => throw SiloOnly();

    private static NotSupportedException SiloOnly() => new("Clients read the mesh's streams through their silo.");
}
