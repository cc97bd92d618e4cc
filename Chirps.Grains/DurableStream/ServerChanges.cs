using Chirps.Channels.Reading;
using Chirps.Channels.Stores;

namespace Chirps.Grains.DurableStream;

/// <summary>Waits until the store reports that anything was stored or changed, so that it need not be polled. For one thread at a time.</summary>
internal sealed class ServerChanges
{
    private StoreConnection _connection;
    private Task<ulong> _next = Task.FromResult(0UL);

    /// <summary>Returns a task that completes at a change since the last completed task, or after a while. Call this before checking the server, to miss no change.</summary>
    /// <returns><see langword="null"/> when the server does not support it.</returns>
    public Task? Next(IChannelStore store)
    {
        if (_connection != store.Connection)
        {
            // The server may have restarted, and then counts from the beginning.
            (_connection, _next) = (store.Connection, Task.FromResult(0UL));
        }

        if (!store.Traits.ReportsChanges || _next.Exception is not null)
        {
            return null;
        }

        if (_next.IsCompletedSuccessfully)
        {
            _next = store.WaitForChangeAsync(_next.Result, ChannelWatch.HoldTime);
        }

        return _next;
    }
}
