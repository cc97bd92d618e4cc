using Chirps.Consensus;

namespace Chirps;

/// <summary>A call for a lease or an agreed value was refused because a limit is reached. The call had no effect. The message names the limit.</summary>
public sealed class ConsensusLimitException : InvalidOperationException
{
    /// <summary>Creates the exception.</summary>
    public ConsensusLimitException(string message)
        : base(message)
    {
    }

    internal ConsensusLimitException(Limit limit, long max)
        : base(Describe(limit, max))
    {
    }

    private static string Describe(Limit limit, long max) => limit switch
    {
        Limit.Sessions => $"The voters keep at most {max} sessions. Each node with leases has one for each lease time that it uses.",
        Limit.Leases => $"The voters keep at most {max} holders and waiters of leases.",
        Limit.LeaseNames => $"The names of all held leases can have at most {max} characters together.",
        Limit.Values => $"The voters keep at most {max} agreed values. Delete some.",
        Limit.ValueBytes => $"All agreed values and their keys can have at most {max} bytes together. Delete some, or raise Chirps:Consensus:StoredValueBytes on all voters.",
        Limit.Waits => $"A node can have at most {max} waits for leases and watched names. Raise Chirps:Raft:Requests for more.",
        Limit.LeaseTimes => $"A node can use at most {max} different lease times at once.",
        Limit.Size => $"The request or its reply does not fit into a message of {max} bytes. Raise Chirps:Limits:ControlBytes on all nodes.",
        _ => $"The voters have reached a limit of {max}.",
    };
}
