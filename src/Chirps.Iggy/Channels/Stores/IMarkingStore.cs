namespace Chirps.Channels.Stores;

/// <summary>A store in which handlers can mark messages as handled, so that they skip them the next time.</summary>
internal interface IMarkingStore
{
    /// <summary>Deletes all marks of a group.</summary>
    /// <exception cref="StoreException">The store failed. Some marks may be deleted.</exception>
    Task ClearHandledAsync(string channel, string group, CancellationToken cancellationToken);

    /// <summary>Returns all marks of the next ids, in the order of the ids; none after the last one.</summary>
    /// <exception cref="StoreException">The store failed.</exception>
    Task<List<HandledMark>> ReadHandledAsync(Guid after, CancellationToken cancellationToken);

    /// <summary>Adds the marks that it does not have.</summary>
    /// <exception cref="StoreException">The store failed.</exception>
    Task AddHandledAsync(List<HandledMark> marks, CancellationToken cancellationToken);
}

/// <summary>Says that a group has handled a message.</summary>
internal readonly record struct HandledMark(Guid Id, string Channel, string Group, DateTime Expires);
