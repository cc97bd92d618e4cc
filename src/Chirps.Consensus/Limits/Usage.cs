namespace Chirps.Consensus;

/// <summary>How much the state holds, or a command adds, of each limit that applies to the whole group.</summary>
internal readonly record struct Usage(long Sessions = 0, long Leases = 0, long LeaseNames = 0, long Values = 0, long ValueBytes = 0)
{
    public static ReadOnlySpan<Limit> Limits => [Limit.Sessions, Limit.Leases, Limit.LeaseNames, Limit.Values, Limit.ValueBytes];

    public long this[Limit limit] => limit switch
    {
        Limit.Sessions => Sessions,
        Limit.Leases => Leases,
        Limit.LeaseNames => LeaseNames,
        Limit.Values => Values,
        Limit.ValueBytes => ValueBytes,
        _ => 0,
    };

    public static Usage operator +(Usage a, Usage b) => new(a.Sessions + b.Sessions, a.Leases + b.Leases, a.LeaseNames + b.LeaseNames, a.Values + b.Values, a.ValueBytes + b.ValueBytes);

    public static Usage operator -(Usage a, Usage b) => new(a.Sessions - b.Sessions, a.Leases - b.Leases, a.LeaseNames - b.LeaseNames, a.Values - b.Values, a.ValueBytes - b.ValueBytes);

    /// <summary>Returns the limits of a group.</summary>
    public static Usage Max(long valueBytes) => new(ConsensusLimits.SessionsMax, ConsensusLimits.LeasesMax, ConsensusLimits.LeaseNameCharactersMax, ConsensusLimits.ValuesMax, valueBytes);

    /// <summary>Returns a limit that a growth would exceed. Only what grows counts, so a state that is already above a limit can shrink.</summary>
    public Limit? ExceededBy(Usage growth, Usage max)
    {
        foreach (var limit in Limits)
        {
            if (growth[limit] > 0 && this[limit] + growth[limit] > max[limit])
            {
                return limit;
            }
        }

        return null;
    }
}
