namespace Chirps.Consensus;

/// <summary>A limit of leases and values. The numbers are part of the protocol, and the names are labels of metrics.</summary>
internal enum Limit : byte
{
    /// <summary>The sessions of the group.</summary>
    Sessions,

    /// <summary>The holders and waiters of all leases.</summary>
    Leases,

    /// <summary>The characters in the names of all leases.</summary>
    LeaseNames,

    /// <summary>The number of values.</summary>
    Values,

    /// <summary>The size of all values and their keys.</summary>
    ValueBytes,

    /// <summary>The waiters and watched names of one node.</summary>
    Waits,

    /// <summary>The sessions of one node, which has one for each lease time.</summary>
    LeaseTimes,

    /// <summary>The size of one name, key, value or message.</summary>
    Size,
}
