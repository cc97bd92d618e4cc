using Chirps.Channels.Backend;

namespace Chirps.Channels.Stores;

/// <summary>The store of a node that may not be running yet. The first request for a channel starts its durable messages.</summary>
internal sealed class NodeSource(Func<ChannelBackend?> find) : IStoreSource
{
    public ChannelBackend? Backend => find();

    public IChannelStore? Store => find()?.Link.Store;

    public async ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken)
    {
        var backend = find() ?? throw new StoreException(StoreFault.NotConnected, "This node has no backend for durable messages.");
        await backend.UseAsync(cancellationToken).ConfigureAwait(false);
        return await backend.Link.PartitionsAsync(channel, cancellationToken).ConfigureAwait(false);
    }

    public void Forget(string channel) => find()?.Link.Forget(channel);

    public bool IsOutdated(string channel, int partitions) => find()?.Link.IsOutdated(channel, partitions) == true;
}
