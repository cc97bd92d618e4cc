using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Groups;

/// <summary>Reads the group log without taking part in it. All methods throw <see cref="StoreException"/> if the store fails.</summary>
internal static class GroupProbe
{
    private const int BatchEntries = 1000;
    private const int PauseMilliseconds = 100;

    /// <summary>Returns the current state; an empty one if the log has none.</summary>
    public static async Task<GroupState> ReadAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        if (await store.DescribeAsync(DurableChannels.GroupLog, ExactEnds.None, cancellationToken).ConfigureAwait(false) is null
            || await GroupLog.LoadAsync(store, cancellationToken).ConfigureAwait(false) is not ({ } state, _))
        {
            return new GroupState();
        }

        try
        {
            await CatchUpAsync(store, state, cancellationToken).ConfigureAwait(false);
            return state;
        }
        catch (StoreException exception) when (exception.Fault == StoreFault.Damaged)
        {
            // The next member that reads this far resets the log.
            return new GroupState();
        }
    }

    /// <summary>
    /// Returns the node of a member whose id matches, and that renews its session. A crashed member stays in the log until another one removes it, so this waits for up to its timeout.
    /// </summary>
    public static async Task<string?> FindRunningAsync(IChannelStore store, string channel, string group, Func<string, bool> match, CancellationToken cancellationToken)
    {
        var state = await ReadAsync(store, cancellationToken).ConfigureAwait(false);
        var first = Members();
        for (var waited = 0L; Members().Any(member => waited < member.Session?.Timeout); waited += PauseMilliseconds)
        {
            await Task.Delay(PauseMilliseconds, cancellationToken).ConfigureAwait(false);
            await CatchUpAsync(store, state, cancellationToken).ConfigureAwait(false);
            if (Members().Except(first).FirstOrDefault().Id is { } renewed)
            {
                return GroupMemberId.NodeOf(renewed);
            }
        }

        return null;

        (string Id, SessionRecord? Session)[] Members()
            => [.. state.MembersOf(channel, group).Where(one => !GroupMemberId.IsHold(one.Id) && match(one.Id)).Select(one => (one.Id, state.Sessions.GetValueOrDefault(one.Session)))];
    }

    private static async Task CatchUpAsync(IChannelStore store, GroupState state, CancellationToken cancellationToken)
    {
        while (true)
        {
            using var polled = await store.FindAsync(DurableChannels.GroupLog, 0, Seek.Offset(state.Next), BatchEntries, cancellationToken).ConfigureAwait(false);
            if (polled.Count == 0)
            {
                return;
            }

            foreach (var message in polled)
            {
                state.Apply(message.Offset, GroupEntry.Parse(message.Payload));
            }
        }
    }
}
