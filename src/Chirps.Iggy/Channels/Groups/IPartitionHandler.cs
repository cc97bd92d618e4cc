namespace Chirps.Channels.Groups;

/// <summary>A handler with state for one partition. It is disposed when the partition is released, or when its offsets start again. Thread-safe.</summary>
internal interface IPartitionHandler : IDisposable
{
    /// <summary>Whether it holds so many messages that no more should be read.</summary>
    bool IsFull { get; }

    /// <summary>Sees each message once, when the group first reads it: before it is handled, and also while its key waits.</summary>
    void Preview(IEnumerable<ConsumedMessage> messages);

    /// <summary>Handles a message, or defers it. A deferred message has not failed, and neither takes a place nor delays a handover.</summary>
    /// <returns><see langword="null"/> if the message is processed. Otherwise it is passed again when the returned task has ended.</returns>
    ValueTask<Task?> HandleAsync(ConsumedMessage message, CancellationToken cancellationToken);

    /// <summary>Stores what the next owner needs. Called after the disposal, before the partition is released. Does not throw.</summary>
    Task SaveAsync();
}
