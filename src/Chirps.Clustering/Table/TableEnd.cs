namespace Chirps.Clustering;

/// <summary>Tells the store that the silo ends, if the host disposes of its services without a stop, as it does after a failed start.</summary>
/// <remarks>
/// The silo's disposal waits until Orleans has recorded its end, and Orleans retries that for minutes although the voter is gone.
/// Services end in the reverse order of their creation, so this one is resolved when the silo starts. The store itself is older than the silo.
/// </remarks>
internal sealed class TableEnd(TableStore store) : IDisposable
{
    public void Dispose() => store.BeginStop();
}
