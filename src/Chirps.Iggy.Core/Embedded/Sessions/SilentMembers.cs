namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>
/// Reassigns the partitions of consumer group members that have been silent for too long: their process may have disappeared
/// without closing the connection. They remain members and get partitions again with their next request, because some official
/// clients send nothing while they process a message. Thread-safe.
/// </summary>
internal sealed class SilentMembers(ServerContext server)
{
    /// <summary>Interval between checks. Together with <see cref="Patience"/>, it stays below the 30 s that Iggy takes.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>How long a member may be silent. Clients send a heartbeat every 5 s, or poll.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    public Task CheckAsync()
    {
        foreach (var (_, session) in server.Clients)
        {
            if (!session.IsAway && session.Silence > Patience)
            {
                SetAway(session, true);
                if (session.Silence <= Patience)
                {
                    // The member sent a request meanwhile.
                    SetAway(session, false);
                }
            }
        }

        return Task.CompletedTask;
    }

    /// <summary>Called when a client has sent a request.</summary>
    public void Heard(ClientSession session)
    {
        if (session.IsAway)
        {
            SetAway(session, false);
        }
    }

    private void SetAway(ClientSession session, bool isAway)
    {
        session.IsAway = isAway;
        foreach (var (_, topic) in server.Storage.Topics)
        {
            topic.SetAway(session.Id, isAway);
        }
    }
}
