using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;

namespace Chirps.Grains.DurableStream;

/// <summary>Waits until the embedded server reports that anything was stored or changed, so that it need not be polled. For one thread at a time.</summary>
internal sealed class ServerChanges
{
    private (IggyClient? Client, long Login) _server;
    private Task<ulong> _next = Task.FromResult(0UL);

    /// <summary>Returns a task that completes at a change since the last completed task, or after a while. Call this before checking the server, to miss no change.</summary>
    /// <returns><see langword="null"/> when the server does not support it.</returns>
    public Task? Next(IggyClient client)
    {
        if (_server != (client, client.Logins))
        {
            // The server may have restarted, and then counts from the beginning.
            (_server, _next) = ((client, client.Logins), Task.FromResult(0UL));
        }

        if (!client.CanWaitForChange || _next.Exception is not null)
        {
            return null;
        }

        if (_next.IsCompletedSuccessfully)
        {
            _next = client.WaitForChangeAsync(_next.Result, ChannelWatch.HoldTime).AsTask();
        }

        return _next;
    }
}
