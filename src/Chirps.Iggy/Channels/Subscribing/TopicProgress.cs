namespace Chirps.Channels.Subscribing;

/// <summary>Information of <see cref="PartitionPositions"/> about a topic, in addition to the positions of its subscribers.</summary>
internal sealed class TopicProgress
{
    /// <summary>All earlier messages are processed, although the topic has no subscriber now.</summary>
    public ulong Reached { get; set; }

    /// <inheritdoc cref="SubscriptionPosition.LastEnd"/>
    public ulong LastEnd { get; set; }

    /// <summary>The offset that the server has stored for the topic; 0 if there is none.</summary>
    public ulong Stored { get; set; }

    /// <summary>The first message that waits for a subscriber.</summary>
    public ulong? Waiting { get; set; }

    /// <summary>The number of waiting messages among those that were read.</summary>
    public long Count { get; set; }

    /// <summary>Messages before this offset were counted.</summary>
    public ulong CountedTo { get; set; }
}
