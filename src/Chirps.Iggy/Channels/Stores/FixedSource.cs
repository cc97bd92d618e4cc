namespace Chirps.Channels.Stores;

/// <summary>One store that is never replaced, for commands that run without a node.</summary>
internal sealed class FixedSource(IChannelStore store, int partitions = 4) : IStoreSource
{
    public IChannelStore Store => store;

    public ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken)
        => new(store.EnsureAsync(channel, ChannelLayout.Of(channel, partitions, TimeSpan.Zero), cancellationToken));

    public void Forget(string channel)
    {
        // Nothing is cached.
    }

    public bool IsOutdated(string channel, int partitions) => false;
}
