using Chirps.Faults.Checkers;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>A named sequence of events. All workloads run while it happens.</summary>
/// <param name="Name">The name, for <c>--case</c>.</param>
/// <param name="RunAsync">Causes the events.</param>
internal sealed record FaultCase(string Name, Func<Deployment, Task> RunAsync)
{
    /// <summary>The number of nodes at the start.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>Runs when the nodes are added, and before they start.</summary>
    public Func<Deployment, Task> PrepareAsync { get; init; } = static _ => Task.CompletedTask;

    /// <summary>What this machine lacks for the case; <see langword="null"/> if it can run.</summary>
    public string? Missing { get; init; }

    public IReadOnlyList<Setup> Setups { get; init; } = Checkers.Setups.Usual;

    /// <summary>Whether the workload <c>timed</c> runs. Its checker needs one store, whose clock is that of the workers.</summary>
    public bool HasTimedLoad => Name is "kill" or "rollback" or "postgres-rollback" or "iggy-cluster" or "replaceable";

    /// <summary>The named cases whose events occur in this one. Their known failures apply to it.</summary>
    public IReadOnlyList<string> Includes { get; init; } = [Name];
}
