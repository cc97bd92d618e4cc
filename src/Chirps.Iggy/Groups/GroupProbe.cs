using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;

namespace Chirps.Iggy.Consumers;

/// <summary>Finds out whether a group runs, without taking part in the group log.</summary>
internal static class GroupProbe
{
    private const int BatchEntries = 1000;
    private const int PauseMilliseconds = 100;

    /// <summary>Returns whether a member renews its session. A crashed member stays in the log until another one removes it, so this waits for up to its timeout.</summary>
    /// <exception cref="StoreException">The server cannot be reached or refused a request.</exception>
    public static async Task<bool> IsRunningAsync(IChannelStore store, string channel, string group, CancellationToken cancellationToken)
    {
        if (await store.DescribeAsync(DurableChannels.GroupLog, ExactEnds.None, cancellationToken).ConfigureAwait(false) is null
            || await GroupLog.LoadAsync(store, cancellationToken).ConfigureAwait(false) is not ({ } state, _))
        {
            return false;
        }

        var first = await SessionsAsync().ConfigureAwait(false);
        for (var waited = 0L; first.Any(session => waited < session.Timeout); waited += PauseMilliseconds)
        {
            await Task.Delay(PauseMilliseconds, cancellationToken).ConfigureAwait(false);
            if ((await SessionsAsync().ConfigureAwait(false)).Except(first).Any())
            {
                return true;
            }
        }

        return false;

        async Task<SessionRecord[]> SessionsAsync()
        {
            while (true)
            {
                using var polled = await store.FindAsync(DurableChannels.GroupLog, 0, Seek.Offset(state.Next), BatchEntries, cancellationToken).ConfigureAwait(false);
                if (polled.Count == 0)
                {
                    return [.. state.Sessions.Values.IntersectBy(state.MembersOf(channel, group).Select(static member => member.Session), static session => session.Id)];
                }

                foreach (var message in polled)
                {
                    state.Apply(message.Offset, GroupEntry.Parse(message.Payload));
                }
            }
        }
    }
}
