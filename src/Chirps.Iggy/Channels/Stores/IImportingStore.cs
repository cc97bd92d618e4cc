using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Stores;

/// <summary>A store that can keep the offsets and times of copied messages, so that positions which applications have stored stay valid.</summary>
internal interface IImportingStore
{
    /// <summary>Stores messages after those of a partition, also if they repeat an id.</summary>
    /// <param name="channel">An existing channel.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="start">Where the partition begins if it has no messages.</param>
    /// <param name="messages">The messages by ascending offset; none to set only the start.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="StoreException">The store failed, or the partition already reaches beyond the first message.</exception>
    Task ImportAsync(string channel, uint partition, ulong start, IReadOnlyList<StoredMessage> messages, CancellationToken cancellationToken);
}

/// <summary>A message with its offset, and the time in microseconds at which it was stored.</summary>
internal readonly record struct StoredMessage(ulong Offset, ulong StoredAt, IggyMessage Message);
