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

    /// <summary>Sets how long a channel keeps its messages. Creates the channel if it does not exist. Without this, the store's option <c>Retention</c> applies to new channels.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="retention">The time; zero for no limit.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ChannelException">The server is not available, or refused the request.</exception>
    Task RetainAsync(string channel, TimeSpan retention, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Creates a channel with a number of partitions, or adds partitions until it has that many. Returns when the nodes know the number.</summary>
    /// <param name="channel">The channel. Those of Chirps itself and of <c>AddChirpsStreams</c> are not allowed.</param>
    /// <param name="count">The number, from 1 to 1,000.</param>
    /// <param name="force">Adds them although messages of one key may then be handled out of order.</param>
    /// <param name="cancellationToken">Stops waiting. The partitions may still be added.</param>
    /// <exception cref="ChannelException">
    /// The server failed, or the channel has more partitions. Unless forced, also if a reader lags, an outbox holds messages, or a message was published in the last 20 seconds.
    /// </exception>
    Task<PartitionChange> SetPartitionsAsync(string channel, int count, bool force = false, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Pauses a group on all nodes until it is resumed, also across restarts. Waits about 20 seconds for its running handlers.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="group">The group.</param>
    /// <param name="cancellationToken">Stops waiting. The group may still be paused.</param>
    /// <returns>Whether all handlers have ended. If not, the group is paused too, and another call waits again.</returns>
    /// <exception cref="ChannelException">The server failed, the group does not exist, or a member has an older version.</exception>
    Task<bool> PauseGroupAsync(string channel, string group, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Lets a paused group continue. Has no effect on another one.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="group">The group.</param>
    /// <param name="cancellationToken">Stops waiting. The group may still be resumed.</param>
    /// <exception cref="ChannelException">The server failed, or the group does not exist.</exception>
    Task ResumeGroupAsync(string channel, string group, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Sets the position of a paused or stopped group in all partitions. A paused group stays paused.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="group">The group.</param>
    /// <param name="position">The beginning, a past instant, or <see cref="ReplayStart.Now"/> for the end.</param>
    /// <param name="settings">Further options.</param>
    /// <param name="cancellationToken">Stops waiting, unless the move has begun.</param>
    /// <exception cref="ChannelException">The server failed, or the group does not exist, is running, or belongs to <c>AddChirpsStreams</c>.</exception>
    Task<GroupMove> MoveGroupAsync(string channel, string group, ReplayStart position, GroupMoveSettings settings = default, CancellationToken cancellationToken = default)
        => throw new NotSupportedException();

    /// <summary>Lists the stored subscriptions of a provider of <c>AddChirpsStreams</c>.</summary>
    /// <param name="channel">The provider's channel, <c>orleans/SERVICE/PROVIDER</c>.</param>
    /// <param name="streamPrefix">Selects the streams whose <c>NAMESPACE/KEY</c> begins with this.</param>
    /// <param name="limit">The maximum number of explicit subscriptions to return.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ChannelException">The server failed, or the channel does not exist.</exception>
    Task<SubscriptionReport> SubscriptionsAsync(string channel, string streamPrefix = "", int limit = 100, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Ends all subscriptions of a grain class that was removed, so that events no longer wait for it. Silos notice that within seconds.</summary>
    /// <param name="channel">The provider's channel.</param>
    /// <param name="grainClass">The class, as <see cref="SubscriptionsAsync"/> reports it.</param>
    /// <param name="cancellationToken">Stops waiting. The class may still be retired.</param>
    /// <returns>The number of explicit subscriptions that have ended.</returns>
    /// <exception cref="ChannelException">The server failed, the class is unknown, or a silo has it.</exception>
    Task<int> RetireClassAsync(string channel, string grainClass, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Deletes the progress of a group or reader that no longer runs, so that it has no lag any longer. Offsets of other programs are never deleted.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="reader">The name, as <see cref="LagAsync"/> reports it. Stop the reader first. A group that runs is refused.</param>
    /// <param name="cancellationToken">Stops waiting. The next call continues.</param>
    /// <returns><see langword="false"/> if the channel has no such reader of Chirps.</returns>
    /// <exception cref="ChannelException">The server or the channel is not available, or the server refused the request.</exception>
    Task<bool> RemoveReaderAsync(string channel, string reader, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Gives up the messages around an offset that an Iggy server does not return. All readers then report a gap there, and continue.</summary>
    /// <param name="channel">The channel, which can be one of Chirps itself.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="offset">An offset that cannot be read, as event 3255 or 3276 names it.</param>
    /// <param name="isPreview">Only finds the messages, and changes nothing.</param>
    /// <param name="first">If set, nothing is given up unless the damage begins at this offset, as a preview has shown.</param>
    /// <param name="last">The same for its last offset.</param>
    /// <param name="cancellationToken">Stops waiting. The messages may still be given up.</param>
    /// <exception cref="ChannelException">The server failed, the partition does not exist, the offset has no damaged message, or the damage has other bounds.</exception>
    Task<DamagedMessages> SkipDamagedAsync(
        string channel, int partition, ulong offset, bool isPreview = false, ulong? first = null, ulong? last = null, CancellationToken cancellationToken = default)
        => throw new NotSupportedException();

    /// <summary>Counts the waiting dead letters. Channels without any are left out.</summary>
    /// <exception cref="ChannelException">No server is available, or it refused the request.</exception>
    Task<IReadOnlyList<DeadLetterCount>> CountDeadLettersAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Returns the dead letters that were neither resent nor discarded, the oldest first.</summary>
    /// <param name="channel">The dead-letter channel, whose name ends with <c>.dead</c>.</param>
    /// <param name="filter">Selects some; <see langword="null"/> for all.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <exception cref="ChannelException">The server or the channel is not available.</exception>
    IAsyncEnumerable<DeadLetterReport> ListDeadLettersAsync(string channel, DeadLetterFilter? filter = null, CancellationToken cancellationToken = default)
        => throw new NotSupportedException();

    /// <summary>Resends waiting dead letters to the group, reader or node that gave them up. They then no longer wait, but stay in their channel.</summary>
    /// <param name="channel">The dead-letter channel, whose name ends with <c>.dead</c>.</param>
    /// <param name="filter">Selects them.</param>
    /// <param name="cancellationToken">Stops resending. The rest still waits.</param>
    /// <returns>Their number.</returns>
    /// <exception cref="ChannelException">The server or the channel is not available, or a message was not accepted. The rest still waits.</exception>
    Task<int> ResendDeadLettersAsync(string channel, DeadLetterFilter filter, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Ends the wait of dead letters without resending them. They stay in their channel.</summary>
    /// <param name="channel">The dead-letter channel, whose name ends with <c>.dead</c>.</param>
    /// <param name="filter">Selects them.</param>
    /// <param name="cancellationToken">Stops discarding. The rest still waits.</param>
    /// <returns>Their number.</returns>
    /// <exception cref="ChannelException">The server or the channel is not available.</exception>
    Task<int> DiscardDeadLettersAsync(string channel, DeadLetterFilter filter, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Resends the oldest waiting dead letters, as <see cref="ResendDeadLettersAsync"/> does.</summary>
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
