namespace Chirps.Consensus.Http;

/// <summary>The voters and the leases.</summary>
/// <param name="Voters">The nodes that vote.</param>
/// <param name="Leader">The leading voter; <see langword="null"/> if the node does not know it.</param>
/// <param name="Leases">All leases that are currently held.</param>
/// <param name="Problem">Whom the node waits for before a group of voters is founded; <see langword="null"/> if it does not wait.</param>
internal sealed record LeasesReply(IReadOnlyList<string> Voters, string? Leader, IReadOnlyList<LeaseReply> Leases, string? Problem = null)
{
    /// <summary>How the disks limit the voters, and what to do; <see langword="null"/> if they do not.</summary>
    public string? Advice { get; init; }
}

/// <summary>A lease.</summary>
internal sealed record LeaseReply(string Name, string Holder, long Fence, IReadOnlyList<string> Waiting);

/// <summary>How long the lease is held at least, counted from when the client sent its request.</summary>
internal sealed record HeldReply(double Milliseconds);

/// <summary>The time in the future at which a job had last run, and the time from which it continues.</summary>
internal sealed record RewindReply(DateTimeOffset From, DateTimeOffset To);
