namespace Chirps.Consensus.Voting;

/// <summary>The requests that nodes send to the voters, and voters to each other. The numbers are part of the protocol.</summary>
internal enum Question : byte
{
    /// <summary>Renews the session of a process. Sent to the leader.</summary>
    Renew = 1,

    /// <summary>Applies a command. Sent to the leader.</summary>
    Change,

    /// <summary>Acquires a lease. Answered when the lease is granted or the time is over. Sent to the leader.</summary>
    Acquire,

    /// <summary>Reads a value. Sent to the leader.</summary>
    Read,

    /// <summary>Lists the leases. Sent to the leader.</summary>
    List,

    /// <summary>Waits until a lease has another holder, or a value another version. Sent to any voter.</summary>
    Watch,

    /// <summary>Asks whether the node belongs to no group.</summary>
    IsBlank,

    /// <summary>Starts a replica of a group on the node, before the leader adds it to the voters.</summary>
    Join,
}
