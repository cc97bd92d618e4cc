namespace Chirps;

/// <summary>Work that runs on one node of the mesh at a time. Add the class with <c>AddLeader</c>.</summary>
public interface IMeshLeader
{
    /// <summary>Does the work while this node leads, usually until the token is canceled.</summary>
    /// <remarks>After an exception or a lost lease, this node waits in line again. If the method returns without either, this node is finished, and the next one leads.</remarks>
    /// <param name="lease">The lease, which is released when the method ends.</param>
    /// <param name="cancellationToken">Canceled when the lease is lost, or the host begins to stop.</param>
    Task RunAsync(Lease lease, CancellationToken cancellationToken);
}
