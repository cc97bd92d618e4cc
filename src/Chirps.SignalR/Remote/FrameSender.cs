using System.Collections.Concurrent;

namespace Chirps.SignalR.Remote;

/// <summary>Sends frames to the other instances of a hub. Thread-safe.</summary>
/// <remarks>
/// Connections are not announced, so connecting costs the mesh nothing. The first frame for a connection goes to all instances, and the reply tells where the next ones go.
/// A connection never moves.
/// </remarks>
internal sealed class FrameSender(IMesh mesh, HubTopics topics, UnconfirmedFrames unconfirmed)
{
    private const int LocationsMax = 100_000;
    private const int AttemptsMax = 30;

    private static readonly TimeSpan _joinWait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _retryPause = TimeSpan.FromSeconds(1);

    /// <summary>Otherwise each topic would choose its lane, and lanes overtake each other.</summary>
    private static readonly SendOptions _oneLane = new(Lane: MessageLane.FirstData);

    private readonly ConcurrentDictionary<string, NodeId> _locations = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();
    private uint _locationsAdded;

    /// <summary>Completes when the node has joined, and the frames that waited for that are on their way. A node without a reachable seed must still serve its own clients.</summary>
    private volatile Task _started = Base.Waits.ForAnyAsync([mesh.Joined], _joinWait);

    public NodeId? LocationOf(string connectionId) => _locations.TryGetValue(connectionId, out var node) ? node : null;

    public void SetLocation(string connectionId, NodeId node)
    {
        // Disconnects are not announced either. The connections that are still used are found again.
        if (_locations.TryAdd(connectionId, node) && Interlocked.Increment(ref _locationsAdded) % LocationsMax == 0)
        {
            _locations.Clear();
        }
    }

    /// <summary>Sends a frame that needs no reply. The node counts the copies that are not delivered.</summary>
    /// <returns>A completed task, unless the node is still joining, or too much is unconfirmed. So an instance that has just crashed does not stall the senders on the others.</returns>
    /// <exception cref="MeshSendException">The frame is too large. Nothing was sent.</exception>
    public Task Send(Frame frame)
    {
        var bytes = FrameCodec.Write(frame);
        return _started.IsCompleted ? SendNow(frame, bytes) : SendAfterJoin(frame, bytes);
    }

    /// <summary>Runs a function when the node has joined, in the order of the calls.</summary>
    public Task<T> AfterJoin<T>(Func<T> send)
    {
        if (_started.IsCompleted)
        {
            return Task.FromResult(send());
        }

        lock (_gate)
        {
            var turn = _started.ContinueWith(_ => send(), TaskScheduler.Default);
            _started = turn;
            return turn;
        }
    }

    /// <summary>Sends a call to one member, or to all others, and returns the receipt of each.</summary>
    public async Task<IReadOnlyList<MemberReceipt>> SendCallAsync(NodeId? node, Frame call)
    {
        var bytes = FrameCodec.Write(call);
        if (node is { } known)
        {
            return [new MemberReceipt(known, await SendToAsync(known, bytes).ConfigureAwait(false))];
        }

        return (await mesh.BroadcastAsync(bytes, MessageProfile.Control, topics.Hub, _oneLane).ConfigureAwait(false)).Members;
    }

    /// <summary>Sends a frame, and repeats it if it belongs to a call. The other node cannot notice that its queue was full, or that this node considered it dead for a moment.</summary>
    public async Task DeliverAsync(NodeId node, Frame frame, Func<bool>? isWanted = null)
    {
        for (var attempt = 0; attempt < AttemptsMax && isWanted?.Invoke() != false; attempt++)
        {
            var receipt = await SendToAsync(node, FrameCodec.Write(frame)).ConfigureAwait(false);
            if (receipt.IsAccepted || frame.CallId.Length == 0 || receipt.Reason is SendFailure.NoSubscriber or SendFailure.Stopping or SendFailure.PeerRestarted)
            {
                return;
            }

            if (receipt.Reason == SendFailure.TooLarge)
            {
                frame = frame.With(FrameKind.Failed) with { Text = $"The result of connection '{frame.Target}' is larger than Limits:ControlBytes." };
                continue;
            }

            await Task.Delay(_retryPause).ConfigureAwait(false);
        }
    }

    private Task SendAfterJoin(Frame frame, byte[] bytes) => AfterJoin(() => SendNow(frame, bytes)).Unwrap();

    private Task SendNow(Frame frame, byte[] bytes)
    {
        var sending = frame.Kind is FrameKind.ToConnection or FrameKind.Cancel && LocationOf(frame.Target) is { } node
            ? SendCountedAsync(node, topics.Hub, bytes)
            : SendCountedAsync(node: null, topics.Of(frame.Kind, frame.Target), bytes);
        if (sending.IsFaulted)
        {
            sending.GetAwaiter().GetResult();
        }

        return unconfirmed.IsFull ? sending : Task.CompletedTask;
    }

    private ValueTask<SendReceipt> SendToAsync(NodeId node, byte[] bytes) => mesh.SendToAsync(node, bytes, MessageProfile.Control, topics.Hub, _oneLane);

    private async Task SendCountedAsync(NodeId? node, string topic, byte[] bytes)
    {
        unconfirmed.Add(bytes);
        try
        {
            SendReceipt? receipt;
            if (node is { } known)
            {
                receipt = await SendToAsync(known, bytes).ConfigureAwait(false);
            }
            else
            {
                var emitted = await mesh.EmitAsync(bytes, MessageProfile.Control, topic, _oneLane).ConfigureAwait(false);
                receipt = emitted.IsAccepted ? null : emitted.Failed[0].Receipt;
            }

            if (receipt?.Reason is SendFailure.TooLarge or SendFailure.NoRoute)
            {
                throw new MeshSendException(receipt);
            }
        }
        finally
        {
            unconfirmed.Remove(bytes);
        }
    }
}
