namespace Chirps.Iggy.Durable;

/// <summary>The durable channels of the cluster: lists, publishes to and replays them, and reports the progress of readers. Thread-safe.</summary>
/// <remarks>Methods throw <see cref="ChannelException"/> if the server cannot be reached or refuses the request, except <see cref="PublishAsync"/>, whose receipt reports the result.</remarks>
public interface IDurableChannels
{
    /// <summary>The current status of the server and the outbox. Known locally, without a request.</summary>
    DurableStatus Status { get; }

    /// <summary>Lists all channels of the cluster by name, including those of Chirps itself.</summary>
    /// <exception cref="ChannelException">No server is available, or it refused the request.</exception>
    Task<IReadOnlyList<ChannelReport>> ListAsync(CancellationToken cancellationToken = default);

    /// <summary>Returns one channel.</summary>
    /// <returns>The channel; <see langword="null"/> if it does not exist.</returns>
    /// <exception cref="ChannelException">No server is available, or it refused the request.</exception>
    Task<ChannelReport?> FindAsync(string channel, CancellationToken cancellationToken = default);

    /// <summary>Stores a message in a channel. Creates the channel if it does not exist. While the server cannot be reached, the message goes to the outbox.</summary>
    /// <param name="channel">The channel: 1 to 255 bytes of UTF-8 that do not start with <c>chirps.</c></param>
    /// <param name="payload">The payload. Do not modify it until the call has returned.</param>
    /// <param name="settings">The key, topic, id and deadline of the message.</param>
    /// <param name="cancellationToken">Stops waiting. The message may still be stored.</param>
    /// <exception cref="ArgumentException">The name of the channel, the key or the topic exceeds a limit. Nothing was sent.</exception>
    ValueTask<ChannelReceipt> PublishAsync(string channel, ReadOnlyMemory<byte> payload, PublishSettings settings = default, CancellationToken cancellationToken = default);

    /// <summary>Reads a channel from a given position. The progress of readers does not change.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="settings">What to read.</param>
    /// <param name="cancellationToken">Cancels the start of the replay. The enumeration has its own token.</param>
    /// <returns>
    /// The messages. The start position is fixed when the task completes: with <see cref="ReplaySettings.Follow"/>, no message published afterwards is missed. Messages are in order within
    /// each partition. Those of several partitions are merged by the time at which they were stored, as far as they were available. Uses memory for the
    /// last answer of the server for each partition. The enumeration throws <see cref="ChannelException"/> if the server fails,
    /// but waits for the server and the channel with <see cref="ReplaySettings.Follow"/>.
    /// </returns>
    /// <exception cref="ChannelException">The server, the channel or the partition is not available, or the server refused the request.</exception>
    /// <exception cref="ArgumentException">The settings contradict each other.</exception>
    Task<IAsyncEnumerable<ReplayItem>> ReplayAsync(string channel, ReplaySettings settings, CancellationToken cancellationToken = default);

    /// <summary>Returns the progress of consumers in a channel.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="consumers">The names of the consumers. If empty: the readers and streams of nodes that have stored an offset, and the consumer groups of the channel.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ChannelException">The server or the channel is not available, or the server refused the request.</exception>
    Task<IReadOnlyList<ConsumerLag>> LagAsync(string channel, IReadOnlyList<string>? consumers = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes all messages of a channel. Offsets start at 0 again, and readers continue there.</summary>
    /// <param name="channel">The channel. Channels of Chirps itself are not allowed.</param>
    /// <param name="cancellationToken">Stops waiting. The messages may still be deleted.</param>
    /// <exception cref="ChannelException">The server or the channel is not available, or the server refused the request.</exception>
    Task EmptyAsync(string channel, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Deletes a channel with all its messages and the stored progress of its readers. The next message creates it again.</summary>
    /// <param name="channel">The channel. Channels of Chirps itself are not allowed.</param>
    /// <param name="cancellationToken">Stops waiting. The channel may still be deleted.</param>
    /// <exception cref="ChannelException">The server or the channel is not available, or the server refused the request.</exception>
    Task DeleteAsync(string channel, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Sets how long a channel keeps its messages. Creates the channel if it does not exist. Without this, <c>Backends:Iggy:Retention</c> applies to new channels.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="retention">The time; zero for no limit.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ChannelException">The server is not available, or refused the request.</exception>
    Task RetainAsync(string channel, TimeSpan retention, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Deletes the progress of a group or reader that no longer runs, so that it has no lag any longer. Offsets of other programs are never deleted.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="reader">The name, as <see cref="LagAsync"/> reports it. Stop the reader first. A group that runs is refused.</param>
    /// <param name="cancellationToken">Stops waiting. The next call continues.</param>
    /// <returns><see langword="false"/> if the channel has no such reader of Chirps.</returns>
    /// <exception cref="ChannelException">The server or the channel is not available, or the server refused the request.</exception>
    Task<bool> RemoveReaderAsync(string channel, string reader, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>
    /// Resends the messages of a dead-letter channel to the consumer group or the node that could not handle them.
    /// Each message is resent only once, even if this method is called again. The dead letters are not deleted.
    /// </summary>
    /// <param name="channel">The dead-letter channel, whose name ends with <c>.dead</c>.</param>
    /// <param name="limit">The maximum number of messages to resend, for example to try a correction with one of them; <see langword="null"/> for all.</param>
    /// <param name="cancellationToken">Stops resending. The next call continues.</param>
    /// <returns>The number of resent messages.</returns>
    /// <exception cref="ChannelException">The server or the channel is not available, or a message was not accepted. The next call continues with it.</exception>
    Task<int> ResendAsync(string channel, int? limit = null, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>
    /// Confirms that the server at <c>Backends:Iggy:Url</c> may be used although it was replaced by another version and has no messages of this mesh.
    /// Until then, messages wait in the outbox.
    /// </summary>
    void AcceptServer() => throw new NotSupportedException();

    /// <summary>Reports what happens to messages whose receipt said <see cref="Node.Outcome.Queued"/>, including those of earlier processes of this node. Dispose the feed to stop.</summary>
    OutboxFeed WatchOutbox();
}
