using System.Diagnostics.CodeAnalysis;
using Chirps.SignalR.Local;
using Chirps.SignalR.Remote;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.SignalR;

/// <summary>Performs the operations of one hub: directly for the clients of this instance, and through the mesh for the others. Thread-safe.</summary>
internal sealed class MeshHubLifetimeManager<THub> : HubLifetimeManager<THub>, IDisposable
    where THub : Hub
{
    private static readonly TimeSpan _groupTimeout = TimeSpan.FromSeconds(30);

    private readonly HubProtocols _protocols;
    private readonly ClientResults _results = new();
    private readonly HubSubscription _subscription;
    private readonly LocalClients _clients;
    private readonly FrameSender _sender;
    private readonly RemoteCalls _calls;
    private readonly CancellationToken _stopping;

    public MeshHubLifetimeManager(
        IHubProtocolResolver resolver,
        IOptions<HubOptions> allHubs,
        IOptions<HubOptions<THub>> thisHub,
        IOptions<ChirpsSignalROptions> options,
        UnconfirmedFrames unconfirmed,
        ILoggerFactory loggers,
        IHostApplicationLifetime? lifetime = null,
        IMesh? mesh = null)
    {
        if (mesh is null)
        {
            throw new InvalidOperationException("AddSignalR().AddChirps() needs a mesh node. Also call builder.Services.AddChirps(builder.Configuration).");
        }

        var log = new BackplaneLog(loggers.CreateLogger("Chirps.SignalR"));
        var topics = new HubTopics(options.Value.Application, typeof(THub));
        _protocols = new HubProtocols(resolver, thisHub.Value.SupportedProtocols ?? allHubs.Value.SupportedProtocols);
        _subscription = new HubSubscription(mesh, topics);
        _clients = new LocalClients(_subscription, options.Value, log);
        _sender = new FrameSender(mesh, topics, unconfirmed);
        _calls = new RemoteCalls(mesh, _sender, log);
        _stopping = lifetime?.ApplicationStopping ?? default;
        _subscription.Start(new FrameReceiver(mesh.Self.Id, _clients, _results, _sender, _calls, log).Receive, sender => _clients.ReportGap(typeof(THub).Name, sender));
    }

    public override Task OnConnectedAsync(HubConnectionContext connection)
    {
        // ASP.NET Core closes only the connections that exist when the stop begins. A later one would hold up the web server for all of the shutdown time.
        if (_stopping.IsCancellationRequested)
        {
            LocalClient.Abort(connection);
            return Task.CompletedTask;
        }

        return _clients.AddAsync(connection);
    }

    public override Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        _clients.Remove(connection);
        return Task.CompletedTask;
    }

    public override Task SendAllAsync(string methodName, object?[] args, CancellationToken cancellationToken = default)
        => SendAllExceptAsync(methodName, args, [], cancellationToken);

    public override Task SendAllExceptAsync(string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds, CancellationToken cancellationToken = default)
        => SendAsync(FrameKind.ToAll, "", Serialize(methodName, args), excludedConnectionIds, cancellationToken);

    public override Task SendConnectionAsync(string connectionId, string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connectionId);

        // No other client waits for this write, so a slow one may slow down its sender, as without a backplane.
        return _clients.Find(connectionId) is { } client
            ? client.Connection.WriteAsync(new InvocationMessage(methodName, args), cancellationToken).AsTask()
            : SendAsync(FrameKind.ToConnection, connectionId, Serialize(methodName, args), [], cancellationToken);
    }

    public override Task SendConnectionsAsync(IReadOnlyList<string> connectionIds, string methodName, object?[] args, CancellationToken cancellationToken = default)
        => SendToEachAsync(FrameKind.ToConnection, connectionIds.Distinct(), Serialize(methodName, args), cancellationToken);

    public override Task SendGroupAsync(string groupName, string methodName, object?[] args, CancellationToken cancellationToken = default)
        => SendGroupExceptAsync(groupName, methodName, args, [], cancellationToken);

    public override Task SendGroupExceptAsync(string groupName, string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds, CancellationToken cancellationToken = default)
        => SendAsync(FrameKind.ToGroup, groupName, Serialize(methodName, args), excludedConnectionIds, cancellationToken);

    public override Task SendGroupsAsync(IReadOnlyList<string> groupNames, string methodName, object?[] args, CancellationToken cancellationToken = default)
        => SendToEachAsync(FrameKind.ToGroup, groupNames, Serialize(methodName, args), cancellationToken);

    public override Task SendUserAsync(string userId, string methodName, object?[] args, CancellationToken cancellationToken = default)
        => SendAsync(FrameKind.ToUser, userId, Serialize(methodName, args), [], cancellationToken);

    public override Task SendUsersAsync(IReadOnlyList<string> userIds, string methodName, object?[] args, CancellationToken cancellationToken = default)
        => SendToEachAsync(FrameKind.ToUser, userIds.Distinct(), Serialize(methodName, args), cancellationToken);

    public override Task AddToGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default)
        => ChangeGroupAsync(FrameKind.Join, connectionId, groupName, cancellationToken);

    public override Task RemoveFromGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default)
        => ChangeGroupAsync(FrameKind.Leave, connectionId, groupName, cancellationToken);

    public override async Task<T> InvokeConnectionAsync<T>(string connectionId, string methodName, object?[] args, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        var invocation = new InvocationMessage(Frame.NewCallId(), methodName, args);
        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            var invoking = _clients.Find(connectionId) is { } client
                ? _results.InvokeAsync(client, invocation.InvocationId!, [HubProtocols.Serialize(invocation, client.Connection.Protocol)], typeof(T), cancellationToken)
                : InvokeRemoteAsync(connectionId, invocation, typeof(T), cancellationToken);
            var completion = await invoking.ConfigureAwait(false);
            return completion.HasResult ? (T)completion.Result! : throw new HubException(completion.Error);
        }
        catch (OperationCanceledException exception)
        {
            // Callers expect what SignalR throws without a backplane.
            throw new HubException("Invocation canceled by the server.", exception);
        }
    }

    public override Task SetConnectionResultAsync(string connectionId, CompletionMessage result)
    {
        _results.Complete(connectionId, result);
        return Task.CompletedTask;
    }

    public override bool TryGetReturnType(string invocationId, [NotNullWhen(true)] out Type? type)
    {
        type = _results.TypeOf(invocationId);
        return type is not null;
    }

    public void Dispose()
    {
        _subscription.Dispose();
        _calls.Dispose();
    }

    private SerializedMessage[] Serialize(string methodName, object?[] args) => _protocols.Serialize(new InvocationMessage(methodName, args));

    private Task SendToEachAsync(FrameKind kind, IEnumerable<string?> names, SerializedMessage[] message, CancellationToken cancellationToken)
        => Task.WhenAll(names.OfType<string>().Select(name => SendAsync(kind, name, message, [], cancellationToken)));

    /// <summary>Passes the message on before the first wait, so that sends keep their order even if the caller does not await them.</summary>
    private async Task SendAsync(FrameKind kind, string name, SerializedMessage[] message, IReadOnlyList<string> excluded, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(name);
        cancellationToken.ThrowIfCancellationRequested();
        var frame = new Frame(kind, name) { Message = message, Excluded = excluded };
        var isLocal = kind == FrameKind.ToConnection && _clients.Find(name) is not null;
        var room = isLocal ? Task.CompletedTask : _sender.Send(frame);
        _clients.Deliver(frame);
        await room.WaitAsync(cancellationToken).ConfigureAwait(false);
        await _clients.WaitForRoomAsync(frame).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private Task ChangeGroupAsync(FrameKind kind, string connectionId, string groupName, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        ArgumentNullException.ThrowIfNull(groupName);
        return _clients.Find(connectionId) is { } client
            ? _clients.ChangeGroupAsync(kind, client, groupName).WaitAsync(cancellationToken)
            : _calls.CallAsync(new Frame(kind, connectionId) { CallId = Frame.NewCallId(), Text = groupName }, _groupTimeout, cancellationToken);
    }

    private async Task<CompletionMessage> InvokeRemoteAsync(string connectionId, InvocationMessage invocation, Type type, CancellationToken cancellationToken)
    {
        var call = new Frame(FrameKind.Invoke, connectionId) { CallId = invocation.InvocationId!, Message = _protocols.Serialize(invocation) };
        try
        {
            var reply = await _calls.CallAsync(call, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false);
            return reply is { Message: [var result] } ? _protocols.ReadResult(result, type) : throw new IOException($"Connection '{connectionId}' does not exist.");
        }
        catch (OperationCanceledException)
        {
            _ = _sender.Send(call.With(FrameKind.Cancel));
            throw;
        }
    }
}
