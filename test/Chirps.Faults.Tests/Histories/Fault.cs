namespace Chirps.Faults.Histories;

public enum FaultKind
{
    /// <summary>A node is added.</summary>
    Join,

    /// <summary>A node gets SIGTERM. It is away until it is ready again, or for good.</summary>
    Stop,

    /// <summary>A process is killed, or ends by itself.</summary>
    Kill,
    Freeze,

    /// <summary>A node loses its data directory, or gets an older copy of it.</summary>
    DiskLost,
    DiskFull,

    /// <summary>The syncs of a disk fail.</summary>
    DiskFailed,

    /// <summary>Files are damaged whose content has a copy, on the same disk or in the mesh.</summary>
    DiskDamaged,

    /// <summary>A second process runs with a copy of a node's disk.</summary>
    Clone,
    Network,

    /// <summary>A node is revoked, or tries to return afterwards.</summary>
    Revocation,

    /// <summary>Something happens to a durable server outside of the mesh.</summary>
    Store,

    /// <summary>An operator revokes a lease.</summary>
    LeaseRevoked,
}

/// <summary>Something that the suite did to the deployment.</summary>
/// <param name="Kind">What it did.</param>
/// <param name="Node">The node that may be declared dead because of it; <see langword="null"/> if none may.</param>
/// <param name="From">When it began.</param>
internal sealed record Fault(FaultKind Kind, string? Node, double From) : IDisposable
{
    public double Until { get; set; } = double.PositiveInfinity;

    /// <summary>Whether this is a planned operation, which must lose and repeat nothing.</summary>
    public bool IsGraceful => Kind is FaultKind.Join or FaultKind.Stop or FaultKind.Revocation or FaultKind.LeaseRevoked;

    /// <summary>Ends the fault.</summary>
    public void Dispose() => Until = Clock.Now;
}
