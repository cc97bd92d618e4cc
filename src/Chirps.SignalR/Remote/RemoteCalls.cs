using System.Collections.Concurrent;

namespace Chirps.SignalR.Remote;

/// <summary>The calls of this instance about connections of other instances. Thread-safe.</summary>
/// <remarks>They are frames instead of requests of the mesh, so that they keep their order with the messages for clients.</remarks>
internal sealed class RemoteCalls : IDisposable
{
    private readonly IMesh _mesh;
    private readonly NodeId _self;
    private readonly FrameSender _sender;
    private readonly ConcurrentDictionary<string, RemoteCall> _calls = new(StringComparer.Ordinal);
    private readonly MissedGroupChanges _missed;
    private readonly CancellationTokenSource _disposed = new();

    public RemoteCalls(IMesh mesh, FrameSender sender, BackplaneLog log)
    {
        (_mesh, _self, _sender, _missed) = (mesh, mesh.Self.Id, sender, new MissedGroupChanges(log));
        _ = WatchMembersAsync();
    }

    /// <summary>Sends a call, and returns its reply; <see langword="null"/> if no live instance has the connection.</summary>
    /// <exception cref="IOException">The call has failed, or an instance cannot be reached. It may have been performed.</exception>
    public Task<Frame?> CallAsync(Frame frame, TimeSpan timeout, CancellationToken cancellationToken) => _sender.AfterJoin(() => CallNowAsync(frame, timeout, cancellationToken)).Unwrap();

    public void TakeReply(NodeId sender, Frame reply)
    {
        var call = _calls.GetValueOrDefault(reply.CallId);
        if (reply.Kind == FrameKind.NotHere)
        {
            call?.Exclude(sender, mayHaveConnection: false);
            return;
        }

        _sender.SetLocation(reply.Target, sender);
        call?.TrySetResult(reply);
    }

    public void Dispose() => _disposed.Cancel();

    private async Task<Frame?> CallNowAsync(Frame frame, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (frame.Kind == FrameKind.Join)
        {
            _missed.Forget(frame);
        }

        var (location, members) = (_sender.LocationOf(frame.Target), _mesh.Members);
        var asked = members.Where(member => location is null ? IsOtherLiveMember(member) : member.Id == location).ToArray();
        var call = new RemoteCall(frame.Target, asked);
        _calls[frame.CallId] = call;
        try
        {
            using var stopped = _disposed.Token.Register(() => call.TrySetException(new IOException("This instance has stopped.")));
            _ = SendAsync(call, frame, location);
            ObserveMembers(call); // the watcher may have passed before the call was added
            var reply = await call.Task.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
            if (reply is null && location is null && frame.Kind is FrameKind.Join or FrameKind.Leave)
            {
                _missed.Add(frame, members);
                RepeatRemovals();
            }

            return reply?.Kind == FrameKind.Failed ? throw new IOException(reply.Text) : reply;
        }
        finally
        {
            _calls.TryRemove(frame.CallId, out _);
        }
    }

    private bool IsOtherLiveMember(MemberInfo member) => member.Id != _self && member.State is MemberState.Alive or MemberState.Suspect;

    private async Task SendAsync(RemoteCall call, Frame frame, NodeId? location)
    {
        try
        {
            var receipts = await _sender.SendCallAsync(location, frame).ConfigureAwait(false);
            ObserveMembers(call); // first, because a receipt does not tell a member that has left from a dead one
            foreach (var (member, receipt) in receipts.Where(static one => !one.Receipt.IsAccepted))
            {
                if (receipt.Reason == SendFailure.TooLarge)
                {
                    throw new MeshSendException(receipt);
                }

                call.Exclude(member, mayHaveConnection: receipt.Reason is not (SendFailure.NoSubscriber or SendFailure.PeerRestarted));
            }
        }
        catch (Exception exception)
        {
            call.TrySetException(exception);
        }
    }

    private async Task WatchMembersAsync()
    {
        await foreach (var _ in _mesh.WatchMembershipAsync(_disposed.Token).ConfigureAwait(false))
        {
            RepeatRemovals();
            foreach (var call in _calls.Values)
            {
                ObserveMembers(call);
            }
        }
    }

    private void RepeatRemovals() => _missed.SendDue(_mesh.Members, _sender.DeliverAsync);

    private void ObserveMembers(RemoteCall call)
    {
        foreach (var member in _mesh.Members)
        {
            call.Observe(member);
        }
    }
}
