using Chirps.Engine.Membership;
using Chirps.Node.Links;
using Chirps.Quic;

namespace Chirps.Node.Streams;

/// <content>Callbacks of the transport, and periodic checks.</content>
internal sealed partial class NodeStreams : ITransportHandler
{
    private static readonly TimeSpan _period = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a connection without streams is kept.</summary>
    private static readonly TimeSpan _idleMax = TimeSpan.FromMinutes(1);

    /// <summary>The same for a connection that new streams no longer use. The peer may be opening one on it at this moment.</summary>
    private static readonly TimeSpan _formerMax = TimeSpan.FromSeconds(1);

    private bool _isTicking;
    private int _isInTick;

    void ITransportHandler.EarlyDataStarted(ITransportConnection connection) => connection.Close((ulong)StreamFailure.Closed, "there is no early data on streams");

    void ITransportHandler.Connected(ITransportConnection connection)
    {
        if (!MemberId.TryParse(connection.Peer.Node, out var id))
        {
            connection.Close((ulong)StreamFailure.Closed, "not the name of a node");
            return;
        }

        var made = new StreamConnection(connection, id, (failure, text, code) => Error(failure, text, code));
        lock (_opening)
        {
            connection.State = made;
        }

        PeerOf(id).Connected(made);
        RemoveForgottenPeers();
        lock (_opening)
        {
            SetTicking(true);
        }
    }

    void ITransportHandler.Closed(ITransportConnection connection, CloseInfo info)
    {
        object? state;
        lock (_opening)
        {
            state = connection.State;
        }

        if (state is StreamConnection made)
        {
            PeerOf(made.Peer).Remove(made);
            made.Ended(info);
        }
        else if (info.Kind != CloseKind.Superseded)
        {
            (state as StreamDial)?.TrySetResult(info);
        }
    }

    void ITransportHandler.StreamOpened(ITransportStream stream)
    {
        stream.AutoCredit = false;
        stream.State = new StreamOpening();
    }

    void ITransportHandler.StreamData(ITransportStream stream, ReadOnlySpan<byte> data, bool end)
    {
        if (stream.State is StreamOpening opening)
        {
            if (!opening.TryTake(ref data, out var service) || (end && service is null))
            {
                stream.State = null;
                stream.Reset((ulong)StreamFailure.Closed);
                return;
            }

            if (service is null)
            {
                return;
            }

            stream.State = Accept(stream, service);
        }

        (stream.State as NodeStream)?.Received(data, end);
    }

    void ITransportHandler.StreamWritable(ITransportStream stream) => (stream.State as NodeStream)?.BecameWritable();

    void ITransportHandler.StreamClosed(ITransportStream stream)
    {
        if (stream is { State: NodeStream made, Connection.State: StreamConnection connection })
        {
            connection.Remove(made);
            if (made.IsIncoming)
            {
                PeerOf(connection.Peer).Release(made.Service);
            }
        }
    }

    void ITransportHandler.DatagramReceived(ITransportConnection connection, ReadOnlySpan<byte> datagram)
    {
        // Connections for streams carry no datagrams.
    }

    void ITransportHandler.BatchEnded(ITransportConnection connection)
    {
        if (connection.State is StreamConnection { Arrived: { Count: > 0 } arrived })
        {
            arrived.ForEach(static stream => stream.WakeReader());
            arrived.Clear();
        }
    }

    /// <summary>Passes a stream that a peer has opened to the program that accepts its name, or refuses it.</summary>
    private NodeStream? Accept(ITransportStream stream, string service)
    {
        var connection = (StreamConnection)stream.Connection.State!;
        var peer = PeerOf(connection.Peer);
        if (!_listeners.TryGetValue(service, out var take))
        {
            return Refuse(stream, StreamFailure.NotListening, $"{_self} does not accept streams '{service}'.");
        }

        if (!peer.TryAccept(service, AcceptedMax))
        {
            return Refuse(stream, StreamFailure.TooMany, $"{_self} accepts {AcceptedMax} streams '{service}' of one node at a time.");
        }

        var made = new NodeStream(stream, connection, service, isIncoming: true, _metrics, _node.Log);
        connection.Add(made);

        // The answer must precede everything that the program writes.
        stream.TryWrite([0], default);
        if (take(made))
        {
            _metrics.StreamOpened(isIncoming: true);
        }
        else
        {
            _metrics.StreamRefused(StreamFailure.Busy);
            made.Close(StreamFailure.Busy);
        }

        return made;
    }

    private NodeStream? Refuse(ITransportStream stream, StreamFailure reason, string text)
    {
        _metrics.StreamRefused(reason);
        stream.TryWrite(StreamOpening.WriteRefusal(reason, text), default);
        stream.Complete();
        return null;
    }

    /// <summary>Starts or stops the timer. Called under the lock.</summary>
    private void SetTicking(bool isTicking)
    {
        if (isTicking != _isTicking && !_stopped)
        {
            _isTicking = isTicking;
            var period = isTicking ? _period : Timeout.InfiniteTimeSpan;
            _timer.Change(period, period);
        }
    }

    private void Tick()
    {
        // The timer may call again while the last call is still running.
        if (Interlocked.Exchange(ref _isInTick, 1) != 0)
        {
            return;
        }

        try
        {
            CheckConnections();
        }
        finally
        {
            Volatile.Write(ref _isInTick, 0);
        }
    }

    private void CheckConnections()
    {
        lock (_opening)
        {
            SetTicking(Connections > 0); // a node without streams is not woken
        }

        var now = _wallClock.GetUtcNow();
        var ticks = Environment.TickCount64;
        foreach (var peer in _peers.Values)
        {
            var all = peer.Connections;
            var current = peer.Current(now);
            var isGone = !IsPresent(peer.Id);

            // A stream outlives the certificates that it began with, as long as the peer can prove its identity on another connection.
            var isProven = all.Length == 0 || Array.Exists(all, connection => connection.Transport.IsOpen && connection.Transport.ValidUntil > now);
            var isExpired = peer.UnprovenFor(ticks, isProven) > _node.Options.Tls.RenewWithin;
            if (!isProven && peer.IsTimeToAsk(ticks))
            {
                TryConnect(peer.Id);
            }

            foreach (var connection in all)
            {
                connection.CheckLingering(ticks);
                if (connection.IsDead(ticks, isGone))
                {
                    connection.Close("the mesh considers the node dead");
                }
                else if (connection.IdleFor(ticks) > (connection == current || peer.IsSelf ? _idleMax : _formerMax))
                {
                    connection.Close("no stream uses it");
                }
                else if (!connection.Transport.HasCurrentCredentials && _node.Connections.IsRevoked(peer.Id))
                {
                    // The handshake was checked before the revocation. A node with a newer certificate connects again.
                    connection.Close(LinkMonitor.Recheck);
                }
                else if (isExpired)
                {
                    connection.Close("a certificate of the connection has expired");
                }
            }
        }
    }
}
