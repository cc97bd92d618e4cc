namespace Chirps.Iggy.Channels;

/// <summary>A store in which handlers can mark messages as handled, so that they skip them the next time.</summary>
internal interface IMarkingStore
{
    /// <summary>Deletes all marks of a group.</summary>
    /// <exception cref="StoreException">The store failed. Some marks may be deleted.</exception>
    Task ClearHandledAsync(string channel, string group, CancellationToken cancellationToken);
}
