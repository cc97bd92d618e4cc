using System.Collections.Concurrent;
using Chirps.SignalR.Remote;

namespace Chirps.SignalR.Local;

/// <summary>The connections of a hub on this instance, by id, group and user. Thread-safe; only changes take the lock.</summary>
internal sealed class LocalClients(HubSubscription subscription, ChirpsSignalROptions options, BackplaneLog log)
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, LocalClient> _byId = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(FrameKind Kind, string Name), Audience> _audiences = new();
    private Task<bool>? _hubAnnounced;

    public LocalClient? Find(string connectionId) => _byId.GetValueOrDefault(connectionId);

    /// <summary>Adds a connection. Completes when the other instances send its messages here.</summary>
    public Task AddAsync(HubConnectionContext connection)
    {
        var client = new LocalClient(connection, options.ClientBacklogBytes, log);
        lock (_gate)
        {
            _byId[connection.ConnectionId] = client;
            if (connection.UserIdentifier is { } user)
            {
                return JoinAsync(client, (FrameKind.ToUser, user));
            }

            _hubAnnounced = subscription.AnnouncedAsync(_hubAnnounced);
            return _hubAnnounced;
        }
    }

    public void Remove(HubConnectionContext connection)
    {
        lock (_gate)
        {
            if (_byId.TryRemove(connection.ConnectionId, out var client))
            {
                client.Audiences.ToList().ForEach(audience => Leave(client, audience));
            }
        }
    }

    /// <summary>Performs <see cref="FrameKind.Join"/> or <see cref="FrameKind.Leave"/> at once. A join completes when the other instances send the group's messages here.</summary>
    public Task ChangeGroupAsync(FrameKind change, LocalClient client, string group)
    {
        lock (_gate)
        {
            // A client that has just disconnected would stay in the group forever.
            if (change == FrameKind.Join && Find(client.Connection.ConnectionId) == client)
            {
                return JoinAsync(client, (FrameKind.ToGroup, group));
            }

            if (_audiences.TryGetValue((FrameKind.ToGroup, group), out var audience))
            {
                Leave(client, audience);
            }

            return Task.CompletedTask;
        }
    }

    /// <summary>Writes a message to the clients that it is for. Never waits.</summary>
    public void Deliver(Frame frame)
    {
        ClientMessage? message = null;
        foreach (var client in ClientsOf(frame))
        {
            client.TryWrite(message ??= new ClientMessage(frame.Message));
        }
    }

    /// <summary>Waits until the clients that a message was for have caught up, if the options say so.</summary>
    public Task WaitForRoomAsync(Frame frame)
        => options.WaitForSlowClients ? Task.WhenAll(ClientsOf(frame).Select(static client => client.Room).Where(static room => !room.IsCompleted)) : Task.CompletedTask;

    /// <summary>Reacts to messages of another instance that may not have arrived.</summary>
    public void ReportGap(string hub, NodeId sender)
    {
        var clients = _byId.Values;
        if (clients.Count == 0)
        {
            return;
        }

        if (!options.CloseConnectionsAfterGap)
        {
            log.LogGap(clients.Count, hub, sender);
            return;
        }

        foreach (var client in clients)
        {
            LocalClient.Abort(client.Connection);
        }

        log.LogClosedAfterGap(clients.Count, hub, sender);
    }

    private IEnumerable<LocalClient> ClientsOf(Frame frame)
    {
        IEnumerable<LocalClient> clients = frame.Kind switch
        {
            FrameKind.ToConnection => Find(frame.Target) is { } client ? [client] : [],
            FrameKind.ToAll => _byId.Select(static pair => pair.Value),
            _ => _audiences.GetValueOrDefault((frame.Kind, frame.Target))?.Clients ?? [],
        };
        return frame.Excluded.Count > 0 ? clients.ExceptBy(frame.Excluded, static client => client.Connection.ConnectionId) : clients;
    }

    private Task<bool> JoinAsync(LocalClient client, (FrameKind Kind, string Name) key)
    {
        if (!_audiences.TryGetValue(key, out var audience))
        {
            audience = new Audience(key, subscription.AddTopic(key.Kind, key.Name));
            _audiences[key] = audience;
        }

        client.Audiences.Add(audience);
        audience.Clients = audience.Clients.Add(client);
        audience.Announced = subscription.AnnouncedAsync(audience.Announced);
        return audience.Announced;
    }

    private void Leave(LocalClient client, Audience audience)
    {
        client.Audiences.Remove(audience);
        audience.Clients = audience.Clients.Remove(client);
        if (audience.Clients.IsEmpty)
        {
            _audiences.TryRemove(audience.Key, out _);
            audience.Topic.Dispose();
        }
    }
}
