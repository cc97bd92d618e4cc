namespace Chirps.Channels.Publishing;

/// <summary>Decides what happens to messages that the server has not stored. This is the only difference between the ways to publish.</summary>
internal interface IPublishRules
{
    /// <summary>Whether messages to a partition must not be sent now. Does not throw.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="partition">The partition; <see langword="null"/> before the partitions of the channel are requested.</param>
    ValueTask<bool> MustWaitAsync(string channel, uint? partition);

    /// <summary>Whether messages are sent again after a failure, in their order, until they are stored or withdrawn. The parameters are those of <see cref="NotStoredAsync"/>.</summary>
    bool Repeats(Exception failure, bool isUnknown) => false;

    /// <summary>Handles messages that were not stored, and completes them. Does not throw.</summary>
    /// <param name="channel">The channel of the messages.</param>
    /// <param name="messages">The messages in order; can be empty.</param>
    /// <param name="failure">The error; <see langword="null"/> if the messages were not sent because they must wait.</param>
    /// <param name="isUnknown">Whether the messages may have been stored.</param>
    Task NotStoredAsync(string channel, IReadOnlyList<OutgoingMessage> messages, Exception? failure, bool isUnknown);

    /// <summary>Called when a message was stored in a channel.</summary>
    void Stored(string channel);
}
