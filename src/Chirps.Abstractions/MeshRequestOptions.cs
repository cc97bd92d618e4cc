namespace Chirps;

/// <summary>Options of a request.</summary>
public sealed record MeshRequestOptions
{
    /// <summary>The time limit for all attempts together; <see langword="null"/> for the default of the method.</summary>
    public TimeSpan? Deadline { get; init; }

    /// <summary>
    /// Whether handling the request twice does no harm, as for a read. A request that any of several members can answer is then sent to the next one if the member that has it dies or leaves.
    /// </summary>
    public bool IsIdempotent { get; init; }

    /// <summary>The headers of the request; <see langword="null"/> for none. A member before version 0.4 is not asked: see <see cref="SendFailure.HeadersUnsupported"/>.</summary>
    public MessageHeaders? Headers { get; init; }

    /// <summary>Whether the callback of <c>AddMeshHeaders</c> has already been applied, or does not apply.</summary>
    internal bool HasAllHeaders { get; init; }

    /// <summary>Returns the deadline, for an implementation of <see cref="IMesh"/> that has only the methods without options.</summary>
    /// <exception cref="NotSupportedException">The request has headers, which it would lose.</exception>
    internal static TimeSpan? DeadlineOnly(MeshRequestOptions? options)
        => options?.Headers is { Count: > 0 } ? throw new NotSupportedException("This implementation cannot send a request with headers.") : options?.Deadline;
}
