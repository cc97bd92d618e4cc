using System.Text.Json.Serialization;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Steering;

/// <summary>Where a group was set to in all partitions. Its methods throw <see cref="StoreException"/> if the store fails.</summary>
/// <remarks>
/// A store accepts a former owner's late write of the group's offset. But that owner knows no message after the end that the partition had at the move. So up to that end,
/// the group believes only an offset with the name <see cref="Reader"/>, which no former owner knows.
/// </remarks>
/// <param name="Id">A random id.</param>
/// <param name="Created">When the channel was created. The position does not apply to a copy, or to a later channel with that name.</param>
/// <param name="Partitions">The position in each partition.</param>
internal sealed record GroupPosition(string Id, ulong Created, PartitionPosition[] Partitions)
{
    /// <summary>The start of a new group, if it was in the future. Earlier messages are skipped.</summary>
    public DateTimeOffset? NotBefore { get; init; }

    [JsonIgnore]
    public string Reader => DurableChannels.MovedPrefix + Id;

    /// <summary>Finds the first messages at or after a time. Without a time, the oldest ones; with the maximum, the ends.</summary>
    public static async Task<GroupPosition> ResolveAsync(IChannelStore store, string channel, DateTimeOffset? time, CancellationToken cancellationToken)
    {
        var state = await store.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false) ?? throw new StoreException(StoreFault.NoChannel, $"Channel {channel} does not exist.");
        var start = time == DateTimeOffset.MaxValue ? new ChannelStart { Positions = state.Ends() } : new ChannelStart { Instant = time };
        var offsets = await start.ResolveAsync(store, channel, state.Partitions, cancellationToken).ConfigureAwait(false);
        var partitions = new List<PartitionPosition>();
        foreach (var (id, end, _, _) in state.Partitions)
        {
            var last = end == 0 ? null : await store.MarkAtAsync(channel, id, end - 1, cancellationToken).ConfigureAwait(false);
            partitions.Add(new PartitionPosition(Math.Min(offsets[id], end), end, last?.StoredAt ?? 0));
        }

        return new GroupPosition(Guid.NewGuid().ToString("N")[16..], state.Summary.CreatedAt, [.. partitions]);
    }

    /// <summary>Returns the progress in a partition, if this position decides it.</summary>
    /// <param name="store">The store.</param>
    /// <param name="channel">The channel.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="stored">The offset that is stored under the name of the group.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns><see langword="null"/> if the group has passed the former end, or the partition no longer has the messages before it.</returns>
    public async Task<ulong?> LoadAsync(IChannelStore store, string channel, uint partition, ulong? stored, CancellationToken cancellationToken)
    {
        var (from, end, storedAt) = Partitions.ElementAtOrDefault((int)partition);
        var applies = end > 0 && (stored ?? 0) <= end
            && (await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false))?.Summary.CreatedAt == Created
            && (await store.MarkAtAsync(channel, partition, end - 1, cancellationToken).ConfigureAwait(false))?.StoredAt == storedAt;
        return applies ? await store.LoadProgressAsync(channel, partition, Reader, cancellationToken).ConfigureAwait(false) ?? from : null;
    }

    /// <summary>Whether the group skips a message: one before its start that was not resent to it, or a resent copy that is older than the move and whose original it gets again.</summary>
    public bool Skips(DurableHeader? header, int partition, ulong offset, DateTimeOffset storedAt)
    {
        if (storedAt < NotBefore && header?.Group is null)
        {
            return true;
        }

        if (header?.Original is not { } original)
        {
            return false;
        }

        // The time tells a message from one with the same offset after the channel was emptied.
        var own = Partitions.ElementAtOrDefault(partition);
        var isOlder = offset < own.End && IggyTime.ToMicroseconds(storedAt) <= own.StoredAt;
        var (from, end, _) = Partitions.ElementAtOrDefault(original.Partition);
        return isOlder && original.Offset >= from && original.Offset < end;
    }

    /// <summary>Stores the position as the offsets of the group, which the lag, copies and older versions use.</summary>
    public async Task StoreOffsetsAsync(IChannelStore store, string channel, string group, CancellationToken cancellationToken)
    {
        for (var partition = 0u; partition < Partitions.Length; partition++)
        {
            await store.StoreProgressAsync(channel, partition, DurableChannels.GroupPrefix + group, Partitions[partition].From, cancellationToken).ConfigureAwait(false);
        }
    }
}

/// <param name="From">The first offset to handle.</param>
/// <param name="End">The end of the partition at that time.</param>
/// <param name="StoredAt">When the message before that end was stored, in microseconds.</param>
internal readonly record struct PartitionPosition(ulong From, ulong End, ulong StoredAt);
