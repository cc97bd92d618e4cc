using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Links;

/// <summary>
/// Contacts a seed from another source port than the node's own. If an address stands for several nodes, a load balancer may map each source port to the same node
/// forever: a node that reached itself, or a dead one, would never reach another. The answer contains the real addresses of the members. One attempt at a time.
/// </summary>
internal sealed class SeedRedial(MemberId self, IPeerEvents events, Func<ITransportHandler, ITransportEndpoint> open, ILogger log) : IDisposable
{
    /// <summary>Time for a handshake and an answer.</summary>
    private static readonly TimeSpan _lifetime = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private Attempt? _attempt;
    private bool _disposed;

    /// <summary>Sends a datagram to the node that answers at an address, unless another attempt is in progress.</summary>
    public void Send(MemberAddress seed, byte[] datagram)
    {
        lock (_lock)
        {
            if (_disposed || _attempt is { IsOver: false })
            {
                return;
            }

            _attempt?.Dispose();
            _attempt = new Attempt(self, events, datagram, log);
            _attempt.Begin(open, seed);
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _disposed = true;
            _attempt?.Dispose();
        }
    }

    private sealed class Attempt(MemberId self, IPeerEvents events, byte[] datagram, ILogger log) : ITransportHandler, IDisposable
    {
        private ITransportEndpoint? _endpoint;
        private GuardedTimer? _end;
        private volatile bool _isOver;

        public bool IsOver => _isOver;

        public void Begin(Func<ITransportHandler, ITransportEndpoint> open, MemberAddress seed)
        {
            try
            {
                _endpoint = open(this);
                _end = new GuardedTimer(Dispose, log);
                _end.Change(_lifetime, Timeout.InfiniteTimeSpan);
                _endpoint.Connect(seed.ToIPEndPoint(), expectedNode: null);
            }
            catch (Exception exception) when (exception is System.Net.Sockets.SocketException or ArgumentException or ObjectDisposedException or TlsMaterialException)
            {
                Dispose(); // the next call of Send tries again
            }
        }

        public void Dispose()
        {
            _isOver = true;
            _end?.Dispose();
            _endpoint?.Dispose();
        }

        void ITransportHandler.Connected(ITransportConnection connection)
        {
            if (IsSelf(connection))
            {
                Dispose();
            }
            else
            {
                connection.TrySendDatagram(datagram, default, DatagramClass.Data);
            }
        }

        void ITransportHandler.DatagramReceived(ITransportConnection connection, ReadOnlySpan<byte> datagram)
        {
            // The address is not passed on: it stands for several nodes, and the datagram contains the member's own.
            if (!datagram.IsEmpty && datagram[0] < 0x80 && MemberId.TryParse(connection.Peer.Node, out var peer) && !IsSelf(connection))
            {
                events.DatagramReceived(peer, default, datagram);
            }
        }

        void ITransportHandler.Closed(ITransportConnection connection, CloseInfo info) => _isOver = true;

        void ITransportHandler.EarlyDataStarted(ITransportConnection connection)
        {
        }

        void ITransportHandler.StreamOpened(ITransportStream stream)
        {
        }

        void ITransportHandler.StreamData(ITransportStream stream, ReadOnlySpan<byte> data, bool end)
        {
        }

        void ITransportHandler.StreamWritable(ITransportStream stream)
        {
        }

        void ITransportHandler.StreamClosed(ITransportStream stream)
        {
        }

        void ITransportHandler.BatchEnded(ITransportConnection connection)
        {
        }

        private bool IsSelf(ITransportConnection connection) => connection.Peer.Node == self.ToString();
    }
}
