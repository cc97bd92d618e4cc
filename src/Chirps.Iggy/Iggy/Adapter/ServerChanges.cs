using Chirps.Channels.Stores;
using Chirps.Iggy.Client;

namespace Chirps.Iggy.Adapter;

/// <summary>Shares one request among all who wait until the embedded server has stored or changed anything. Thread-safe.</summary>
internal sealed class ServerChanges(IggyClient client)
{
    /// <summary>How long the callers poll after a request has failed.</summary>
    private const long FailurePauseMilliseconds = 5000;

    private readonly Lock _gate = new();
    private Task<PolledMessages?>? _request;
    private long _login;
    private ulong _seen; // the server's count of changes, as of the last answer
    private long _pausedUntil;

    /// <summary>Returns a task that completes at the next change, or earlier. It does not fail.</summary>
    /// <returns><see langword="null"/> if the server does not report changes.</returns>
    public Task<PolledMessages?>? TryWait()
    {
        lock (_gate)
        {
            if (_login != client.Logins)
            {
                // The server may have restarted, and then counts from the beginning.
                (_login, _request, _seen, _pausedUntil) = (client.Logins, null, 0, 0);
            }

            if (!client.CanWaitForChange || Environment.TickCount64 < _pausedUntil)
            {
                return null;
            }

            if (_request is not { IsCompleted: false })
            {
                _request = RequestAsync(_login, _seen);
            }

            return _request;
        }
    }

    private async Task<PolledMessages?> RequestAsync(long login, ulong seen)
    {
        var pausedUntil = 0L;
        try
        {
            seen = await client.WaitForChangeAsync(seen, HeldPolls.HoldTime).AsTask().WithStoreErrors().ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is StoreException or ObjectDisposedException or OperationCanceledException)
        {
            // The callers' own requests report an error that lasts.
            pausedUntil = Environment.TickCount64 + FailurePauseMilliseconds;
        }

        lock (_gate)
        {
            if (_login == login)
            {
                (_seen, _pausedUntil) = (seen, pausedUntil);
            }
        }

        return null;
    }
}
