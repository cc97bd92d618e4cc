namespace Chirps.Channels.Stores;

/// <summary>A store in which damage can look like a passing failure, so that readers wait until an operator gives the messages up.</summary>
internal interface ISkippingStore
{
    /// <summary>Finds the consecutive messages around an offset that the store counts but does not return. It may find only a part of very many.</summary>
    /// <returns><see langword="null"/> if the offset has no such message.</returns>
    /// <exception cref="StoreException">The store failed, or cannot read the partition at all.</exception>
    Task<OffsetRange?> FindDamageAsync(string channel, uint partition, ulong offset, CancellationToken cancellationToken);

    /// <summary>Makes these messages count as <see cref="StoreFault.Damaged"/> for all readers, while the store does not return them.</summary>
    /// <exception cref="StoreException">The store failed.</exception>
    Task GiveUpAsync(string channel, uint partition, OffsetRange range, CancellationToken cancellationToken);
}

/// <summary>The offsets from one to another, both included.</summary>
internal readonly record struct OffsetRange(ulong First, ulong Last);
