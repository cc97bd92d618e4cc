namespace Chirps.Consensus.Http;

/// <summary>Asks the node to hold a lease for a client.</summary>
/// <param name="Name">The lease.</param>
/// <param name="Milliseconds">How long to wait for it; <see langword="null"/> for no limit.</param>
/// <param name="GraceMilliseconds">How long the client needs to stop. The lease time is extended by it.</param>
/// <param name="OncePerMilliseconds">Do not hold the lease if a completed run began less than this long ago.</param>
internal sealed record HoldRequest(string Name, double? Milliseconds = null, double? GraceMilliseconds = null, double? OncePerMilliseconds = null)
{
    public static TimeSpan GraceMax { get; } = TimeSpan.FromMinutes(5);

    public static TimeSpan PeriodMin { get; } = TimeSpan.FromSeconds(1);

    public static TimeSpan PeriodMax { get; } = TimeSpan.FromDays(3650);

    /// <summary>Returns what is wrong with the request; <see langword="null"/> if it is valid.</summary>
    public string? Problem() => RevokeRequest.NameProblem(Name)
        ?? RangeProblem("milliseconds", Milliseconds, 0, int.MaxValue)
        ?? RangeProblem("graceMilliseconds", GraceMilliseconds, 0, GraceMax.TotalMilliseconds)
        ?? RangeProblem("oncePerMilliseconds", OncePerMilliseconds, PeriodMin.TotalMilliseconds, PeriodMax.TotalMilliseconds);

    private static string? RangeProblem(string field, double? value, double least, double most)
        => value is null || (value >= least && value <= most) ? null : $"{field}: must be between {(long)least} and {(long)most}";
}

/// <summary>Confirms that the client has stopped using its lease.</summary>
/// <param name="Id">The id from the event <c>held</c>.</param>
/// <param name="Completed">Whether the run counts for <see cref="HoldRequest.OncePerMilliseconds"/>.</param>
internal sealed record ReleaseRequest(Guid Id, bool Completed = false);

/// <summary>Names a lease in the body, because a long name does not fit into a URL.</summary>
internal sealed record RevokeRequest(string Name)
{
    /// <summary>Returns what is wrong with the name of a lease; <see langword="null"/> if it is valid.</summary>
    public static string? NameProblem(string? name) => ConsensusLimits.NameProblem(name ?? "") is { } problem ? $"name: {problem}" : null;
}
