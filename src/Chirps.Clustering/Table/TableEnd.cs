namespace Chirps.Clustering;

/// <summary>Lets the silo record its end if the host disposes of its services without a stop, as it does after a failed or canceled start.</summary>
/// <remarks>Services end in the reverse order of their creation, and the silo is older than its voter. This one is resolved after the voter, so it ends while the table can be written.</remarks>
internal sealed class TableEnd(TableStore store, Silo silo, TimeProvider time) : IAsyncDisposable
{
    public async ValueTask DisposeAsync()
    {
        store.BeginStop();

        // The silo's own disposal waits for the rest.
        await silo.DisposeAsync().AsTask().WaitAsync(TableStore.StopTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
