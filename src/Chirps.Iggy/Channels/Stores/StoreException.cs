namespace Chirps.Channels.Stores;

/// <summary>The failure of an operation of <see cref="IChannelStore"/>. It never reaches an application.</summary>
internal sealed class StoreException(StoreFault fault, string message, Exception? cause = null) : Exception(message, cause)
{
    public StoreFault Fault => fault;

    /// <summary>Whether a write may have happened. If not, it certainly has not.</summary>
    public bool MayHaveTakenEffect { get; init; }

    /// <summary>Whether the same request can never succeed. A queued message then leaves the outbox, so an unknown error is never final.</summary>
    public bool IsFinal => fault == StoreFault.MessageRejected && !MayHaveTakenEffect;

    /// <summary>Whether the store has answered, rather than being away or silent.</summary>
    public bool IsAnswer => fault is not (StoreFault.NotConnected or StoreFault.ConnectionLost or StoreFault.TimedOut or StoreFault.Replaced);

    /// <summary>Whether the store has answered with an error that the same request would probably get again.</summary>
    public bool IsRefusal => IsAnswer && fault is not (StoreFault.InvalidAnswer or StoreFault.Canceled);

    /// <summary>Whether the channel or the partition does not exist.</summary>
    public bool IsMissing => fault is StoreFault.NoChannel or StoreFault.NoPartition;

    /// <summary>Whether it concerns the stored messages rather than the store.</summary>
    public bool IsOfMessages => fault is StoreFault.Damaged or StoreFault.Unreadable or StoreFault.InvalidAnswer;

    public static StoreException NoStore() => new(StoreFault.NotConnected, "No durable server is known.");
}

/// <summary>Why an operation of a store failed.</summary>
internal enum StoreFault
{
    /// <summary>Nothing was sent.</summary>
    NotConnected,

    ConnectionLost,

    TimedOut,

    /// <summary>The store is closed, because its source has another one or has stopped.</summary>
    Replaced,

    InvalidAnswer,

    /// <summary>A refusal that no other value describes, such as a missing right or a full disk. It may pass.</summary>
    Refused,

    /// <summary>The store has ended the request without an effect, because it took too long or waited for a lock.</summary>
    Canceled,

    NoChannel,

    NoPartition,

    /// <summary>A message of the batch is the reason, for example by its size.</summary>
    MessageRejected,

    /// <summary>Progress refers to messages that the partition does not have.</summary>
    NoSuchOffset,

    /// <summary>Messages cannot be read now. That may pass, so no reader skips them.</summary>
    Unreadable,

    /// <summary>A message is damaged for certain.</summary>
    Damaged,
}
