namespace Chirps.Channels.Stores;

/// <summary>The result of one step in checking whether nodes can use a store.</summary>
/// <param name="Check">The name of the step.</param>
/// <param name="Outcome">Whether it passed.</param>
/// <param name="Detail">What was found.</param>
/// <param name="Remedy">What the operator can do; <see langword="null"/> if the step passed.</param>
internal sealed record CheckResult(string Check, CheckOutcome Outcome, string Detail, string? Remedy = null);

/// <summary>Whether a step of such a check passed.</summary>
internal enum CheckOutcome
{
    Ok,

    /// <summary>Nodes can use the server, with a risk.</summary>
    Warning,

    Failed,
}
