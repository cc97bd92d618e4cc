namespace Chirps.Node;

/// <summary>The health of a node: whether it works, and whether it can serve.</summary>
/// <param name="IsAlive">Whether the membership loop runs on time. Restart a node whose loop does not.</param>
/// <param name="LoopLag">How late the loop is at this moment.</param>
/// <param name="Checks">The readiness checks and their results.</param>
public sealed record NodeHealth(bool IsAlive, TimeSpan LoopLag, IReadOnlyList<HealthCheck> Checks)
{
    /// <summary>Whether all checks pass.</summary>
    public bool IsReady => Checks.All(check => check.IsGood);
}

/// <summary>The result of one readiness check.</summary>
/// <param name="Name">
/// The name of the check: <c>loop</c>, <c>joined</c>, <c>transport</c>, <c>membership</c>, the name of a storing backend, <c>disk</c> while it is full, lost or hung, <c>peers</c> while no
/// other member is reachable, <c>address</c> while other members cannot reach this node, <c>revocations</c> while the node is learning them or is revoked itself,
/// <c>authority</c> while that expires soon, <c>settings</c> while members differ in a setting that should be equal, <c>silos</c> while silos of the Orleans cluster
/// are in another mesh, <c>work</c> while a leader, shard or schedule keeps ending, <c>schedules</c> while a job has no successful run, <c>dead letters</c> while some wait,
/// <c>retention</c> while messages have waited for half of theirs, <c>seeds</c> while the store refuses their records.
/// </param>
/// <param name="IsGood">Whether the check passes.</param>
/// <param name="Text">An explanation for people, in one line.</param>
public sealed record HealthCheck(string Name, bool IsGood, string Text)
{
    /// <summary>Whether some work stands still. That alone does not make the node not ready.</summary>
    internal bool IsDegraded { get; init; }

    /// <summary>The result for people. The check <c>iggy</c> covers every store and its consumers, so the line does not use that name.</summary>
    internal string Line => $"{(Name == IggyOptions.BackendName ? "durable messages" : Name)}: {Text}";
}
