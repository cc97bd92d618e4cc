using Microsoft.AspNetCore.Connections.Features;

namespace Chirps.SignalR.Local;

/// <summary>Writes to a connection of this instance without waiting for its client. Thread-safe.</summary>
/// <remarks>The connection queues concurrent writes in order. This class only limits them.</remarks>
internal sealed class LocalClient(HubConnectionContext connection, int backlogBytesMax, BackplaneLog log)
{
    /// <summary>About the memory of the tasks of a waiting write.</summary>
    private const int WriteOverheadBytes = 512;

    /// <summary>The backlog from which a sender that waits for slow clients does so.</summary>
    private const int RoomBytes = 1024 * 1024;

    private volatile Task _lastWrite = Task.CompletedTask;
    private long _backlogBytes;
    private bool _isClosed;
    private bool _hasLackedProtocol;

    public HubConnectionContext Connection => connection;

    /// <summary>Its groups and its user. Guarded by the lock of <see cref="LocalClients"/>.</summary>
    public HashSet<Audience> Audiences { get; } = [];

    /// <summary>Completes when the client has caught up; at once if it is not far behind.</summary>
    public Task Room => Volatile.Read(ref _backlogBytes) > Math.Min(RoomBytes, backlogBytesMax / 2) ? _lastWrite : Task.CompletedTask;

    /// <summary>Closes a connection so that its client reconnects.</summary>
    public static void Abort(HubConnectionContext connection)
    {
        // The transport first: the hub's own close message would tell the client not to reconnect.
        try
        {
            connection.Features.Get<IConnectionLifetimeFeature>()?.Abort();
        }
        catch (ObjectDisposedException)
        {
            // Its HTTP request has just ended.
        }

        connection.Abort();
    }

    /// <returns><see langword="false"/> if the message was not serialized for the protocol of this client.</returns>
    public bool TryWrite(ClientMessage message)
    {
        if (message.BytesFor(connection.Protocol.Name) is not { } bytes)
        {
            if (!Interlocked.Exchange(ref _hasLackedProtocol, true))
            {
                log.LogMissingProtocol(connection.ConnectionId, connection.Protocol.Name);
            }

            return false;
        }

        if (Volatile.Read(ref _backlogBytes) > backlogBytesMax)
        {
            Close();
        }
        else if (!Volatile.Read(ref _isClosed))
        {
            _lastWrite = WriteAsync(message.ForSignalR, bytes + WriteOverheadBytes);
        }

        return true;
    }

    private async Task WriteAsync(SerializedHubMessage message, int bytes)
    {
        Interlocked.Add(ref _backlogBytes, bytes);

        // If a write fails, SignalR logs that and closes the connection.
        await connection.WriteAsync(message).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Add(ref _backlogBytes, -bytes);
    }

    private void Close()
    {
        if (!Interlocked.Exchange(ref _isClosed, true))
        {
            Abort(connection);
            log.LogSlowClient(connection.ConnectionId, backlogBytesMax);
        }
    }
}
