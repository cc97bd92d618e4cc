using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Stores;

/// <summary>
/// The contract between durable channels and what stores them: partitioned logs, and the progress of their readers. Groups, retries, dead letters, replays, the outbox and the stream providers
/// use nothing else. <c>StoreContractTests</c> describes it by example. Thread-safe.
/// </summary>
/// <remarks>
/// Every operation throws <see cref="StoreException"/> if the store fails. Every result can be believed: an implementation confirms what its server may misreport, or throws.
/// Times are microseconds since 1970 on the store's clock. Progress is the offset before which a reader has processed everything.
/// </remarks>
internal interface IChannelStore
{
    bool IsConnected { get; }

    /// <summary>The current connection, or the last one.</summary>
    StoreConnection Connection { get; }

    /// <summary>Returns a view of this store whose operations have another timeout.</summary>
    IChannelStore WithTimeout(TimeSpan timeout);

    /// <summary>Returns a unique id, of the kind that this store appends fastest.</summary>
    Guid NewMessageId();

    /// <summary>Stores the first messages of a batch in order: at least one, and usually all. They then survive a crash of the store.</summary>
    /// <param name="channel">An existing channel.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="messages">The messages, at least one. They are not copied, so they must not change during the call.</param>
    /// <param name="wait">How long to wait.</param>
    /// <param name="cancellationToken">Stops waiting. The messages may still be stored.</param>
    ValueTask<Appended> AppendAsync(string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, AppendWait wait, CancellationToken cancellationToken);

    /// <summary>Checks that a partition still has what a reader has read, and records that in the history.</summary>
    /// <returns>Where to continue if it has other messages now; otherwise <see langword="null"/>.</returns>
    Task<ulong?> CheckAsync(ReadHistory history, CancellationToken cancellationToken);

    /// <summary>Returns messages, a gap or a restart, and records that in the history. Returns nothing unless the history was checked on the current connection.</summary>
    /// <param name="history">What the reader has read before.</param>
    /// <param name="from">The first wanted offset.</param>
    /// <param name="count">The maximum number of messages. Fewer are returned if they are large.</param>
    /// <param name="awaited">The result of <see cref="TryWait"/> for this offset, which is returned if it is valid, whatever its size, and disposed otherwise.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task<PartitionAnswer> ReadAsync(ReadHistory history, ulong from, int count, PolledMessages? awaited, CancellationToken cancellationToken);

    /// <summary>Returns messages for a caller that has no history, such as the first one at or after a time. The result is empty only if there are none.</summary>
    /// <exception cref="StoreException"><see cref="StoreFault.Damaged"/> if one of them cannot be read.</exception>
    Task<PolledMessages> FindAsync(string channel, uint partition, Seek seek, int count, CancellationToken cancellationToken);

    /// <summary>Begins to wait until there may be something new. The store chooses how. A wait cannot be canceled, and can end without news.</summary>
    /// <returns>
    /// The wait; <see langword="null"/> if the store declines it, so that the caller must poll.
    /// If its result has messages, they save the next <see cref="ReadAsync"/> its request, and must not be used otherwise.
    /// </returns>
    Task<PolledMessages?>? TryWait(StoreWait wait);

    /// <summary>Creates a channel unless it exists.</summary>
    /// <returns>Its number of partitions.</returns>
    Task<int> EnsureAsync(string channel, ChannelLayout layout, CancellationToken cancellationToken);

    /// <returns><see langword="null"/> if the channel does not exist.</returns>
    Task<ChannelState?> DescribeAsync(string channel, ExactEnds exact, CancellationToken cancellationToken);

    /// <summary>Lists all channels with one request.</summary>
    Task<IReadOnlyList<ChannelSummary>> ListAsync(CancellationToken cancellationToken);

    /// <summary>Sets the <see cref="ChannelSummary.Retention"/> of a channel.</summary>
    Task ConfigureAsync(string channel, TimeSpan retention, CancellationToken cancellationToken);

    Task AddPartitionsAsync(string channel, int count, CancellationToken cancellationToken);

    /// <summary>Deletes all messages and all progress of a channel. Its offsets start at 0 again.</summary>
    /// <remarks>Iggy 0.9 applies that shortly after its answer. The call waits for the partitions that had messages; in the others, it cannot be observed.</remarks>
    Task EmptyAsync(string channel, CancellationToken cancellationToken);

    /// <summary>Deletes a channel with its messages and readers.</summary>
    Task DeleteAsync(string channel, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes a channel with one partition, unless it has messages from <paramref name="end"/> on. A message that arrives during the call is never lost, but may move to a new channel of that name.
    /// </summary>
    /// <returns>Whether the earlier messages are deleted.</returns>
    Task<bool> DeleteIfUnchangedAsync(string channel, ulong end, CancellationToken cancellationToken);

    /// <summary>Whether the store should have deleted expired messages of a channel by now. An estimate for operators.</summary>
    Task<bool> KeepsExpiredAsync(string channel, DateTimeOffset now, CancellationToken cancellationToken);

    /// <returns><see langword="null"/> if the reader has none, or the partition does not exist.</returns>
    Task<ulong?> LoadProgressAsync(string channel, uint partition, string reader, CancellationToken cancellationToken);

    /// <summary>Stores the progress of a reader, which can be lower than before. With 0, deletes it.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="reader">The name of the reader.</param>
    /// <param name="done">The progress.</param>
    /// <param name="read">The message before the progress, or a later one that was read, if known. The progress is stored only in the partition that has it, or in which it has expired.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="StoreException"><see cref="StoreFault.NoSuchOffset"/> if the progress refers to messages that the partition does not have.</exception>
    Task StoreProgressAsync(string channel, uint partition, string reader, ulong done, ReadMark? read, CancellationToken cancellationToken);

    /// <summary>Returns the progress of each reader in each partition, for display. Cheaper than <see cref="LoadProgressAsync"/>, but a failed read may look like no progress.</summary>
    Task<ulong?[][]> ListProgressAsync(string channel, int partitions, IReadOnlyList<string> readers, CancellationToken cancellationToken);

    /// <summary>Records a reader, so that <see cref="ListReadersAsync"/> returns it, with or without progress. Repeating it has no effect.</summary>
    Task RegisterAsync(string channel, ReaderRecord reader, CancellationToken cancellationToken);

    /// <summary>Records a name that other nodes cannot derive, if its progress would otherwise keep expired messages from being deleted.</summary>
    Task RegisterIfNeededAsync(string channel, string reader, CancellationToken cancellationToken);

    /// <summary>Returns the recorded readers; none if the channel does not exist. A store may add others that have progress, as <see cref="ReaderKind.Unlisted"/>.</summary>
    Task<IReadOnlyList<ReaderRecord>> ListReadersAsync(string channel, CancellationToken cancellationToken);

    /// <summary>Deletes the record and the progress of a reader or a group. For the reader of a node, includes those of its recorded topics. Never deletes the progress of another program.</summary>
    /// <returns>Whether there was any.</returns>
    Task<bool> RemoveReaderAsync(string channel, string reader, CancellationToken cancellationToken);
}
