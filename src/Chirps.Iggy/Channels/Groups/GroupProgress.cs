using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Groups;

/// <summary>What a store says about the progress of a group in a partition.</summary>
/// <param name="Done">All earlier messages are processed; <see langword="null"/> if nothing is stored.</param>
/// <param name="Further">The progress in the group log, if it is valid.</param>
/// <param name="Position">The position that has decided <paramref name="Done"/>, if one has.</param>
internal sealed record GroupProgress(ulong? Done, WorkProgress? Further, GroupPosition? Position)
{
    /// <exception cref="StoreException">The server cannot be reached or refused a request.</exception>
    public static async Task<GroupProgress> LoadAsync(IChannelStore store, string channel, string group, uint partition, string? logged, GroupPosition? position, CancellationToken cancellationToken)
    {
        var further = WorkProgress.Parse(logged);
        if (further is not null && (await store.MarkAtAsync(channel, partition, further.Next - 1, cancellationToken).ConfigureAwait(false))?.StoredAt != further.StoredAt)
        {
            further = null;
        }

        var stored = await store.LoadProgressAsync(channel, partition, DurableChannels.GroupPrefix + group, cancellationToken).ConfigureAwait(false);
        if (position is not null && await position.LoadAsync(store, channel, partition, stored, cancellationToken).ConfigureAwait(false) is { } moved)
        {
            return new GroupProgress(moved, further, position);
        }

        // A group without progress continues the reader with the same name.
        return new GroupProgress(stored ?? await store.LoadProgressAsync(channel, partition, group, cancellationToken).ConfigureAwait(false), further, null);
    }

    /// <summary>Lets a new group pass over what has already expired, because that is no loss for it. Call it before the group is registered.</summary>
    /// <exception cref="StoreException">The server cannot be reached.</exception>
    public static async Task BeginAtOldestAsync(IChannelStore store, string channel, string group, CancellationToken cancellationToken)
    {
        try
        {
            await PassExpiredAsync(store, channel, group, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException exception) when (exception.IsRefusal || exception.IsOfMessages)
        {
            // The group then reports a gap that is none, which is better than not to start.
        }
    }

    private static async Task PassExpiredAsync(IChannelStore store, string channel, string group, CancellationToken cancellationToken)
    {
        var state = await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false);
        var used = state?.Partitions.Where(static partition => partition.End > 0).ToArray() ?? [];
        if (used.Length == 0 || (await store.ListReadersAsync(channel, cancellationToken).ConfigureAwait(false)).Any(reader => reader.Name == group))
        {
            return;
        }

        foreach (var partition in used)
        {
            var oldest = await store.OldestAsync(channel, partition, cancellationToken).ConfigureAwait(false);
            if (oldest > 0 && await LoadAsync(store, channel, group, partition.Id, logged: null, position: null, cancellationToken).ConfigureAwait(false) is { Done: null })
            {
                await store.StoreProgressAsync(channel, partition.Id, DurableChannels.GroupPrefix + group, oldest, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
