using Orleans.Streams;

namespace Chirps.Grains.MeshStream;

/// <summary>The client's side of a stream provider that it can only read. The queues are on the silos, which deliver to the client.</summary>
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
