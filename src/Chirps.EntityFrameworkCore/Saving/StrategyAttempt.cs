using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore.Storage;

namespace Chirps.EntityFrameworkCore;

/// <summary>One run of the block of an execution strategy; the default value outside of a block.</summary>
/// <param name="Strategy">The strategy.</param>
/// <param name="Failures">The number of earlier attempts.</param>
internal readonly record struct StrategyAttempt(ExecutionStrategy? Strategy, int Failures)
{
    public static StrategyAttempt Current => ExecutionStrategy.Current is { } strategy ? new(strategy, FailuresOf(strategy).Count) : default;

    public bool Repeats(StrategyAttempt other) => Strategy == other.Strategy && Failures > other.Failures;

    /// <summary>Reads a protected property. EF Core has no interceptor for a retry.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_ExceptionsEncountered")]
    private static extern List<Exception> FailuresOf(ExecutionStrategy strategy);
}
