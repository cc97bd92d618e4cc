namespace Chirps.Channels.Stores;

/// <summary>Where readers and writers find their store, and the layout of new channels. The store can be unknown, and can be replaced. Thread-safe.</summary>
internal interface IStoreSource
{
    /// <summary>The current store; <see langword="null"/> while none is known.</summary>
    IChannelStore? Store { get; }

    /// <summary>Returns the number of partitions of a channel, perhaps from a cache. Creates the channel if it does not exist.</summary>
    /// <exception cref="StoreException">No store is available, or it refused the request.</exception>
    ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken);

    /// <summary>Clears what is cached about a channel that does not exist. It is created when it is next requested.</summary>
    void Forget(string channel);

    /// <summary>Whether a result of <see cref="PartitionsAsync"/> is no longer the cached one, so that it must be requested again.</summary>
    bool IsOutdated(string channel, int partitions);
}
