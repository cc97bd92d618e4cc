using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;

namespace Chirps.Iggy.Consumers;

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
}
