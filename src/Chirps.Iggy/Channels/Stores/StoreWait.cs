namespace Chirps.Channels.Stores;

/// <summary>How much a reader gains if the store waits for it. A store whose waits have a cost declines the less urgent ones.</summary>
internal enum Urgency
{
    /// <summary>The reader is one of many that have had no messages lately.</summary>
    Idle,

    Normal,

    /// <summary>Other readers depend on this one, as on the reader of the group log.</summary>
    High,
}

/// <summary>What a reader waits for: a message in a partition, or <see cref="AnyChange"/>.</summary>
/// <param name="History">What the reader has read of the partition.</param>
/// <param name="From">The first wanted offset.</param>
/// <param name="Urgency">How much the reader gains from the wait.</param>
internal readonly record struct StoreWait(ReadHistory? History, ulong From, Urgency Urgency)
{
    /// <summary>A change in any channel. Begin this wait before listing the channels, to miss none.</summary>
    public static StoreWait AnyChange => default;

    /// <summary>When the wait ends at the latest, if the caller has a limit.</summary>
    public TimeSpan? Longest { get; init; }
}
