using Chirps.Channels.Subscribing;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Stores;

/// <summary>Operations that follow from those of <see cref="IChannelStore"/>, and throw like them.</summary>
internal static class StoreExtensions
{
    /// <summary>Returns an id for a new message, also while no store is known.</summary>
    public static Guid NewMessageId(this IStoreSource? source) => source?.Store?.NewMessageId() ?? RandomIds.Next();

    /// <summary>Returns the id that a sender has chosen, or a new one if that is empty.</summary>
    public static Guid MessageIdFor(this IStoreSource? source, Guid chosen) => chosen == Guid.Empty ? source.NewMessageId() : chosen;

    /// <exception cref="StoreException">No store is known.</exception>
    public static IChannelStore Required(this IStoreSource source) => source.Store ?? throw StoreException.NoStore();

    /// <returns><see langword="null"/> if the partition does not exist.</returns>
    public static async Task<PartitionSummary?> DescribeAsync(this IChannelStore store, string channel, uint partition, CancellationToken cancellationToken)
        => (await store.DescribeAsync(channel, ExactEnds.Of(partition), cancellationToken).ConfigureAwait(false))?.Partitions.ElementAtOrDefault((int)partition);

    /// <summary>Returns the first message that is found; <see langword="null"/> if there is none.</summary>
    public static async Task<(ulong Offset, DateTimeOffset StoredAt)?> FindOneAsync(this IChannelStore store, string channel, uint partition, Seek seek, CancellationToken cancellationToken)
    {
        using var found = await store.FindAsync(channel, partition, seek, 1, cancellationToken).ConfigureAwait(false);
        return found.TryGetFirst(out var message) ? (message.Offset, IggyTime.ToInstant(message.BrokerMicroseconds)) : null;
    }

    /// <summary>Returns when the first message from an offset on was stored; <see langword="null"/> if there is none, or it cannot be read.</summary>
    public static async Task<DateTimeOffset?> TimeFromAsync(this IChannelStore store, string channel, uint partition, ulong offset, CancellationToken cancellationToken)
    {
        try
        {
            return (await store.FindOneAsync(channel, partition, Seek.Offset(offset), cancellationToken).ConfigureAwait(false))?.StoredAt;
        }
        catch (StoreException exception) when (exception.IsOfMessages)
        {
            return null;
        }
    }

    /// <returns><see langword="null"/> if there is no readable message at the offset.</returns>
    public static async Task<ReadMark?> MarkAtAsync(this IChannelStore store, string channel, uint partition, ulong offset, CancellationToken cancellationToken)
    {
        try
        {
            using var found = await store.FindAsync(channel, partition, Seek.Offset(offset), 1, cancellationToken).ConfigureAwait(false);
            return ReadMark.OfLast(found) is { } mark && mark.Offset == offset ? mark : null;
        }
        catch (StoreException exception) when (exception.IsOfMessages)
        {
            return null;
        }
    }

    /// <summary>Returns the oldest offset that the store returns; <see langword="null"/> if it returns no message.</summary>
    public static async Task<ulong?> FirstAsync(this IChannelStore store, string channel, uint partition, CancellationToken cancellationToken)
    {
        try
        {
            return (await store.FindOneAsync(channel, partition, Seek.Oldest, cancellationToken).ConfigureAwait(false))?.Offset;
        }
        catch (StoreException exception) when (exception.IsOfMessages)
        {
            // The oldest message is damaged. A reader that starts here skips it.
            return 0;
        }
    }

    /// <summary>Returns where a reader of everything starts. If the store counts messages but does not return them, that is before them, so that the gap is reported.</summary>
    public static async Task<ulong> OldestAsync(this IChannelStore store, string channel, PartitionSummary partition, CancellationToken cancellationToken)
        => await store.FirstAsync(channel, partition.Id, cancellationToken).ConfigureAwait(false) is { } first && first < partition.End ? first : partition.CountedFirst;

    /// <summary>Returns the retention for a new channel of dead letters: the configured one, or a longer one of the channel that they come from.</summary>
    public static async Task<TimeSpan> RetentionOfDeadLettersAsync(this IChannelStore store, string channel, TimeSpan configured, CancellationToken cancellationToken)
    {
        var name = channel[..^DurableChannels.DeadLetterSuffix.Length];
        var origin = name.Length == 0 ? null : await store.DescribeAsync(name, ExactEnds.None, cancellationToken).ConfigureAwait(false);
        return origin is null || origin.Summary.Limit < configured ? configured : origin.Summary.Retention;
    }

    /// <summary>Changes how long a channel keeps its messages, if it exists.</summary>
    /// <param name="store">The store.</param>
    /// <param name="channel">The channel.</param>
    /// <param name="retention">How long to keep messages. Zero means forever.</param>
    /// <param name="isExplicit">Whether a user has chosen the time for this channel. If not, forever does not override a time that an operator has set.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task RetainAsync(this IChannelStore store, string channel, TimeSpan retention, bool isExplicit, CancellationToken cancellationToken)
    {
        var isForever = retention <= TimeSpan.Zero;
        var wanted = isForever ? TimeSpan.MaxValue : retention;
        if (await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) is { Summary.Retention: var current }
            && current != wanted
            && (isExplicit || !isForever || InboxExpiry.IsOthers(current)))
        {
            await store.ConfigureAsync(channel, wanted, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Stores progress for a caller that has no <see cref="ReadHistory"/>. With 0, deletes it.</summary>
    public static Task StoreProgressAsync(this IChannelStore store, string channel, uint partition, string reader, ulong done, CancellationToken cancellationToken)
        => store.StoreProgressAsync(channel, partition, reader, done, read: null, cancellationToken);

    /// <summary>Records a reader if the store allows it. Otherwise, the reader can be found only by its name.</summary>
    public static async Task TryRegisterAsync(this IChannelStore store, string channel, ReaderKind kind, string name, CancellationToken cancellationToken)
    {
        try
        {
            await store.RegisterAsync(channel, new ReaderRecord(kind, name), cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException exception) when (exception.IsRefusal)
        {
            // Some accounts may only read and write messages.
        }
    }

    /// <summary>Returns the recorded readers; none if the store refuses that, because some accounts may only read and write messages.</summary>
    public static async Task<IReadOnlyList<ReaderRecord>> TryListReadersAsync(this IChannelStore store, string channel, CancellationToken cancellationToken)
    {
        try
        {
            return await store.ListReadersAsync(channel, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException exception) when (exception.IsRefusal)
        {
            return [];
        }
    }

    /// <summary>Removes the recorded readers whose names have a prefix.</summary>
    public static async Task RemoveReadersAsync(this IChannelStore store, string channel, string prefix, CancellationToken cancellationToken)
    {
        var records = await store.TryListReadersAsync(channel, cancellationToken).ConfigureAwait(false);
        foreach (var record in records.Where(record => record.Name.StartsWith(prefix, StringComparison.Ordinal)))
        {
            await store.RemoveReaderAsync(channel, record.Name, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Makes requests for a caller that can continue without them. Does not wait for a store that is away.</summary>
    /// <returns>Whether they have succeeded.</returns>
    public static async Task<bool> TryAsync(this IStoreSource source, Func<IChannelStore, Task> requests, TimeSpan timeout)
    {
        try
        {
            if (source.Store is not { IsConnected: true } store)
            {
                return false;
            }

            await requests(store.WithTimeout(timeout)).ConfigureAwait(false);
            return true;
        }
        catch (Exception exception) when (exception is StoreException or ObjectDisposedException or OperationCanceledException or OutOfMemoryException)
        {
            return false;
        }
    }
}
