using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Groups;

/// <summary>Finds the place in the group log at which a new reader starts.</summary>
internal static class GroupLog
{
    /// <summary>Reads the newest snapshot, to which the last entry points.</summary>
    /// <returns>The offset to continue at, and the state before it; <see langword="null"/> if the log no longer contains one.</returns>
    /// <exception cref="StoreException">The server cannot be reached or refused a request.</exception>
    public static async Task<(GroupState? State, ulong Next)> LoadAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        var (last, entry) = await ReadAsync(store, Seek.Newest, cancellationToken).ConfigureAwait(false);
        if (entry?.StartOf(last) is not { } start)
        {
            return (new GroupState(), 0);
        }

        var (offset, first) = await ReadAsync(store, Seek.Offset(start), cancellationToken).ConfigureAwait(false);
        var state = offset == start ? GroupState.StartingAt(start, first) : null;
        return (state, state?.Next ?? last + 1);
    }

    private static async Task<(ulong Offset, GroupEntry? Entry)> ReadAsync(IChannelStore store, Seek seek, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await store.FindAsync(DurableChannels.GroupLog, 0, seek, 1, cancellationToken).ConfigureAwait(false);
            return polled.TryGetFirst(out var message) ? (message.Offset, GroupEntry.Parse(message.Payload)) : default;
        }
        catch (StoreException exception) when (exception.Fault == StoreFault.Damaged)
        {
            // The caller then finds no state, or a gap, and resets the log.
            return default;
        }
    }
}
