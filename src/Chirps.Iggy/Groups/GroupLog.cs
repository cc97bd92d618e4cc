using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Consumers;

/// <summary>Finds the place in the group log at which a new reader starts.</summary>
internal static class GroupLog
{
    public static readonly IggyConsumer Reader = IggyConsumer.Of("chirps.groups");

    /// <summary>Reads the newest snapshot, to which the last entry points.</summary>
    /// <returns>The offset to continue at, and the state before it; <see langword="null"/> if the log no longer contains one.</returns>
    /// <exception cref="IggyException">The server cannot be reached or refused a request.</exception>
    public static async Task<(GroupState? State, ulong Next)> LoadAsync(IggyClient client, string stream, CancellationToken cancellationToken)
    {
        var (last, entry) = await ReadAsync(client, stream, PollingStrategy.Last, cancellationToken).ConfigureAwait(false);
        if (entry?.StartOf(last) is not { } start)
        {
            return (new GroupState(), 0);
        }

        var (offset, first) = await ReadAsync(client, stream, PollingStrategy.FromOffset(start), cancellationToken).ConfigureAwait(false);
        var state = offset == start ? GroupState.StartingAt(start, first) : null;
        return (state, state?.Next ?? last + 1);
    }

    private static async Task<(ulong Offset, GroupEntry? Entry)> ReadAsync(IggyClient client, string stream, PollingStrategy strategy, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await client.PollConfirmedAsync(Reader, stream, DurableChannels.GroupLog, 0, strategy, 1, cancellationToken).ConfigureAwait(false);
            return polled.TryGetFirst(out var message) ? (message.Offset, GroupEntry.Parse(message.Payload)) : default;
        }
        catch (IggyException exception) when (DamageFinder.IsCorrupt(exception))
        {
            // The caller then finds no state, or a gap, and resets the log.
            return default;
        }
    }
}
