using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node.Interest;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Links;

/// <summary>
/// All connections of the node, one for each peer: passes on what the transport reports, and carries datagrams. <see cref="Dialer"/> opens connections, <see cref="LinkMonitor"/>
/// replaces them. The transport calls its handler on its own thread; other members may be called from any thread.
/// </summary>
internal sealed partial class PeerConnections : ITransportHandler, IMembershipCarrier
{
    /// <summary>Close code after invalid data.</summary>
    public const ulong CloseProtocol = 2;

    /// <summary>How long a link is kept after its last connection, with the numbers of received messages.</summary>
    private static readonly TimeSpan _linkRetention = TimeSpan.FromHours(1);

    /// <summary>The same for a peer that has never answered.</summary>
    private static readonly TimeSpan _unusedLinkRetention = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan _prunePeriod = TimeSpan.FromSeconds(10);

    /// <summary>One link for each peer. It outlives its connections.</summary>
    private readonly ConcurrentDictionary<MemberId, PeerLink> _links = new();

    /// <summary>The links that may have unsettled sends, each once.</summary>
    private readonly ConcurrentQueue<PeerLink> _sending = new();

    private readonly SessionsByAddress _byAddress = new();

    /// <summary>Set when callbacks may run: peers can connect as soon as the endpoint is open, and the node needs the endpoint's port before it is complete.</summary>
    private readonly TaskCompletionSource _ready = new();
    private readonly Dialer _dialer;
    private readonly LinkMonitor _monitor;
    private readonly BlockedUdpWatch _udp;
    private readonly HelloWatch _hellos;
    private readonly DuplicateNameWatch _duplicates;
    private readonly MemberId _self;
    private readonly MeshOptions _options;
    private readonly int _laneFrameBytesMax; // from the start: after a reload, peers still rely on the limit that their connection announced
    private readonly SubscriberTable _subscribers;
    private readonly MeshMetrics _metrics;
    private readonly IPeerEvents _events;
    private readonly ILogger _logger;
    private readonly LinkSettings _settings;
    private readonly TimeProvider _wallClock;
    private string? _sendProblem;
    private long _dialedAt;
    private long _prunedAt;
    private ITransportEndpoint? _endpoint;
    private int _connections;
    private volatile bool _stopping;

    public PeerConnections(
        MemberId self, ulong generation, MeshOptions options, SubscriberTable subscribers, MeshMetrics metrics, IPeerEvents events, WorkThread thread, TimeProvider wallClock, ILogger logger)
    {
        _self = self;
        _dialer = new Dialer(options, events, metrics, logger);
        _monitor = new LinkMonitor(_dialer, options, events, metrics, wallClock, logger);
        _udp = new BlockedUdpWatch(Links, options.Swim.ToSettings(options.State).Period, _dialer, events, logger);
        _hellos = new HelloWatch(options.Backends.Quic.HandshakeTimeout);
        _duplicates = new DuplicateNameWatch(wallClock, WarnOfDuplicateName);
        _settings = new LinkSettings(generation, options.Backends.Quic.DataLanes, options.Limits, metrics, link => _dialer.Connect(link))
        {
            Waits = _sending.Enqueue,
            DueSoon = events.SendDueSoon,
            Admitted = events.SessionAdmitted,
            Clock = wallClock,
            Log = logger,
            Thread = thread,
        };
        _wallClock = wallClock;
        _options = options;
        _laneFrameBytesMax = options.Limits.LaneFrameBytesMax;
        _subscribers = subscribers;
        _metrics = metrics;
        _events = events;
        _logger = logger;
    }

    public int Count => Volatile.Read(ref _connections);

    /// <inheritdoc cref="LinkSettings.Log"/>
    public ILogger Log => _settings.Log;

    /// <inheritdoc cref="DuplicateNameWatch.Yields" />
    public bool YieldsToDuplicate => _duplicates.Yields;

    /// <summary>All links, in no particular order.</summary>
    /// <remarks>Not <c>Values</c>, which takes every lock of the dictionary and copies it.</remarks>
    public IEnumerable<PeerLink> Links => _links.Select(static entry => entry.Value);

    /// <inheritdoc cref="Dialer.SeedRefusal" />
    public string? SeedRefusal => _dialer.SeedRefusal;

    /// <summary>Returns whether a datagram belongs to the membership protocol. The others are Ephemeral messages.</summary>
    public static bool IsMembership(ReadOnlySpan<byte> datagram) => datagram.IsEmpty || datagram[0] < 0x80;

    /// <summary>Returns how the last attempt to connect to a member ended, if a certificate was the reason.</summary>
    public (CloseKind Kind, PeerRefusal Refusal)? RefusalOf(MemberId peer) => _links.TryGetValue(peer, out var link) ? link.DialRefusal : null;

    /// <summary>Tells whether certificates of a node were revoked.</summary>
    public Func<MemberId, bool> IsRevoked { get; set; } = static _ => false;

    /// <summary>When another node last connected to this one, as a timestamp; 0 if none has.</summary>
    public long DialedAt => Volatile.Read(ref _dialedAt);

    public int Pending => Links.Sum(static link => link.Pending);

    /// <summary>Whether a message on a data lane waits for its acknowledgement.</summary>
    public bool HasPendingData => Links.Any(static link => link.LaneReports().Any(static lane => lane.Lane >= MessageLanes.FirstData && lane.Unsettled + lane.Waiting > 0));

    /// <summary>Whether <see cref="CheckSends"/> has work.</summary>
    public bool IsSending => !_sending.IsEmpty;

    /// <summary>Whether the last <see cref="Tick"/> found a connection whose data is not being acknowledged.</summary>
    public bool HasSilentLink { get; private set; }

    /// <summary>Starts using the endpoint, which was opened with this object as its handler. Its callbacks wait until then.</summary>
    /// <param name="endpoint">The endpoint.</param>
    /// <param name="seedRedial">Contacts a seed whose last dial failed in another way, see <see cref="SeedRedial"/>.</param>
    public void Start(ITransportEndpoint endpoint, Action<MemberAddress, byte[]> seedRedial)
    {
        Volatile.Write(ref _endpoint, endpoint);
        _dialer.Start(endpoint, seedRedial);
        _ready.TrySetResult();
    }

    /// <summary>Blocks the endpoint's thread until the node is complete.</summary>
    /// <returns><see langword="false"/> if the node was stopped instead.</returns>
    public bool WaitForStart()
    {
        _ready.Task.Wait();
        return Volatile.Read(ref _endpoint) is not null;
    }

    /// <summary>Switches to a new generation of this process. Each connection has announced the old one, so all are closed and dialed again.</summary>
    public void Renew(ulong generation)
    {
        _settings.Generation = generation;
        foreach (var link in _links.Values)
        {
            link.Abandon("this process has a new generation");
        }
    }

    /// <summary>Stops dialing, and rejects waiting sends.</summary>
    public void Stop()
    {
        _stopping = true;
        _dialer.Stop();
        foreach (var link in _links.Values)
        {
            link.Stop();
        }

        _ready.TrySetResult(); // otherwise the endpoint of a node that could not start would never end
    }

    public PeerLink Link(MemberId peer)
    {
        var link = _links.GetOrAdd(peer, static (id, connections) => connections.MakeLink(id), this);
        if (_stopping)
        {
            link.Stop(); // created while Stop was running
        }

        return link;
    }

    /// <summary>The settings that all links share.</summary>
    public LinkSettings Settings => _settings;

    public bool TryGetLink(MemberId peer, out PeerLink link) => _links.TryGetValue(peer, out link!);

    /// <inheritdoc cref="SessionsByAddress.Find" />
    public ITransportConnection? ConnectionTo(MemberAddress address) => _byAddress.Find(address);

    /// <summary>Returns how many bytes the connection to a process has received; 0 if there is none.</summary>
    public long BytesReceivedFrom(MemberId peer, Generation generation)
        => TryGetLink(peer, out var link) && link.Session is { IsPeerKnown: true, Connection.IsOpen: true } session && session.Generation == generation.Value
            ? session.Connection.GetStatistics().BytesReceived
            : 0;

    /// <summary>Sends a membership datagram. Dials if there is no connection yet.</summary>
    public void SendDatagram(MemberId target, MemberAddress address, ReadOnlySpan<byte> datagram, bool urgent)
    {
        var link = target.IsDefault ? null : Link(target);
        CloseIfDeadAndStalled(link);
        var connection = link is null ? ConnectionTo(address) : link.ConnectionTo(address);
        if (connection is { IsOpen: true })
        {
            connection.TrySendDatagram(datagram, default, urgent ? DatagramClass.Probe : DatagramClass.Data);
            if (urgent)
            {
                _udp.Check(Stopwatch.GetElapsedTime(0));
            }

            return;
        }

        // The handshake may have completed since the first look. Then nothing waits for it, and the connection is ready.
        if (!_dialer.TrySend(address, link, datagram, urgent) && !TrySendNow(link is null ? ConnectionTo(address) : link.Connection, datagram, urgent))
        {
            _metrics.MembershipPacketUnsent();
        }
    }

    /// <summary>Sends a membership datagram that another carrier has already sent. Without a connection, drops it and dials.</summary>
    public void SendCopy(MemberId target, ReadOnlySpan<byte> datagram, bool urgent)
    {
        var link = Link(target);
        CloseIfDeadAndStalled(link);
        if (link.Connection is { IsOpen: true } connection)
        {
            connection.TrySendDatagram(datagram, default, urgent ? DatagramClass.Probe : DatagramClass.Data);
        }
        else
        {
            // Without early data: the member may be gone, and the outcome of messages sent ahead of the handshake would then be unknown.
            _dialer.Connect(link, early: false);
        }
    }

    /// <summary>Sends key-values that are too large for datagrams. Without a connection, drops them and dials: the next comparison repeats them.</summary>
    public void SendTransfer(MemberId target, ReadOnlySpan<byte> transfer)
    {
        var link = Link(target);
        if (link.Session is not { Connection.IsOpen: true } session)
        {
            _dialer.Connect(link);
            _metrics.MembershipPacketUnsent();
            return;
        }

        if (session.SendSingle(FrameCodec.WriteTransferHeader(stackalloc byte[FrameCodec.SmallBytesMax], transfer.Length), transfer) != SingleSend.Sent)
        {
            _metrics.MessageDropped(LossReason.QueueFull);
        }
    }

    /// <summary>Settles expired sends, and dials the peers with waiting messages. Its cost does not grow with the idle links.</summary>
    public void CheckSends()
    {
        for (var count = _sending.Count; count > 0 && _sending.TryDequeue(out var link); count--)
        {
            link.CheckSends();
        }
    }

    /// <summary>Checks all links. Called at least once a second.</summary>
    public void Tick()
    {
        _hellos.Check();
        WarnOfSending();
        HasSilentLink = false;
        foreach (var (_, link) in _links)
        {
            _monitor.Check(link, IsRevoked);
            HasSilentLink |= link.Connection?.Unacknowledged > TimeSpan.Zero;
        }

        if (Stopwatch.GetElapsedTime(_prunedAt) > _prunePeriod)
        {
            _prunedAt = Stopwatch.GetTimestamp();
            Prune();
        }
    }

    /// <summary>Forgets the addresses and links of peers that have been gone for long.</summary>
    private void Prune()
    {
        _byAddress.RemoveStale(static link => Stopwatch.GetElapsedTime(link.LastChange) > _unusedLinkRetention);
        foreach (var link in Links)
        {
            if (link.Connection is null
                && link.Pending == 0
                && Stopwatch.GetElapsedTime(link.LastChange) > (link.IsUnused ? _unusedLinkRetention : _linkRetention)
                && !_events.TryGetAddress(link.Peer, out _))
            {
                // Membership has forgotten the peer, and none of its old messages can arrive after so long.
                _links.TryRemove(link.Peer, out _);
            }
        }
    }

    /// <summary>Dials a peer, and sends a best-effort datagram as soon as the connection is up.</summary>
    /// <returns>Whether the datagram was sent or queued.</returns>
    public bool TrySendWhenConnected(PeerLink link, ReadOnlySpan<byte> header, ReadOnlySpan<byte> payload)
    {
        if (header.Length + payload.Length > Dial.DatagramBytesMax)
        {
            _dialer.Connect(link);
            return false;
        }

        if (!_events.TryGetAddress(link.Peer, out var address))
        {
            return false;
        }

        // As in SendDatagram.
        byte[] datagram = [.. header, .. payload];
        return _dialer.TrySend(address, link, datagram, urgent: false) || TrySendNow(link.Connection, datagram, urgent: false);
    }

    /// <inheritdoc cref="Dialer.ConnectTo" />
    public void Connect(MemberAddress address) => _dialer.ConnectTo(address);

    /// <summary>Dials a peer even if it is connected. The new connection replaces the old one.</summary>
    public void Redial(MemberId peer) => _dialer.Redial(Link(peer));

    /// <summary>
    /// Handles a change of this machine's address. Connections that this node dialed migrate to the new address. QUIC does not let the dialed side migrate
    /// (RFC 9000 section 9), so this node dials the peers that had dialed it.
    /// </summary>
    public void AddressChanged()
    {
        foreach (var link in _links.Values)
        {
            if (link.Connection is { IsOpen: true, IsOutgoing: false })
            {
                _dialer.Redial(link);
            }
        }
    }

    void ITransportHandler.EarlyDataStarted(ITransportConnection connection)
    {
        // Early data can be replayed, so it must not start anything. It may continue a known lane, where numbers make duplicates harmless.
        if (WaitForStart() && MemberId.TryParse(connection.Peer.Node, out var peer) && peer != _self)
        {
            _ = new PeerSession(connection, peer, Link(peer), _options.Limits.FrameBytesMax);
        }
    }

    void ITransportHandler.Connected(ITransportConnection connection)
    {
        if (!WaitForStart())
        {
            return;
        }

        var address = MemberAddress.FromIPEndPoint(connection.RemoteEndPoint);
        if (!MemberId.TryParse(connection.Peer.Node, out var peer))
        {
            const string Reason = "The name in its certificate is not a valid node id.";
            LogPeerRefused(address.ToString(), PeerRefusal.NoIdentity, connection.Peer.Cluster, connection.Peer.Node, Reason);
            connection.Close(CloseProtocol, Reason);
            return;
        }

        if (peer == _self)
        {
            _ = _duplicates.ConnectedAsync(connection);
            return;
        }

        if (_dialer.TryEndCheck(connection, address))
        {
            return;
        }

        PeerSession session;
        lock (connection)
        {
            // The session exists already if early data was sent in either direction.
            session = connection.State as PeerSession ?? new PeerSession(connection, peer, Link(peer), _options.Limits.FrameBytesMax);
        }

        var link = session.Link;
        link.Connected(connection);
        session.Confirm();
        if (!session.IsPeerKnown)
        {
            _hellos.Add(session);
        }

        Interlocked.Increment(ref _connections);
        _metrics.Connected(connection.IsOutgoing, connection.Handshake);
        LogConnected(peer.ToString(), connection.RemoteEndPoint.ToString(), connection.IsOutgoing, connection.Handshake);
        if (!connection.IsOutgoing)
        {
            Volatile.Write(ref _dialedAt, _wallClock.GetTimestamp());
        }

        _byAddress.Connected(session);
        _dialer.Connected(connection, address);
        _udp.Connected(link, connection);
    }

    void ITransportHandler.Closed(ITransportConnection connection, CloseInfo info)
    {
        if (!WaitForStart() || connection.State == Dialer.CheckedAddress)
        {
            return;
        }

        var address = MemberAddress.FromIPEndPoint(connection.RemoteEndPoint);
        var session = connection.State as PeerSession;
        session?.Link.Disconnected(session);
        if (session is { IsConfirmed: true })
        {
            _byAddress.Disconnected(session);
            Interlocked.Decrement(ref _connections);
            _metrics.Disconnected(isReplaced: info is { Code: PeerLink.CloseReplaced, Reason: PeerLink.ReplacedReason });
            LogDisconnected(session.Peer.ToString(), address.ToString(), info.Kind, info.Code, info.Reason);
            // Only an unintended loss is a reason to probe the member at once.
            var onPurpose = info.Kind is CloseKind.Local or CloseKind.EndpointClosed || info is { Kind: CloseKind.Peer, Code: PeerLink.CloseReplaced };
            if (!onPurpose && !_stopping)
            {
                _events.ConnectionLost(session.Peer);
            }

            return;
        }

        _duplicates.Closed(connection, info);

        // Another node at a member's address is a fault only if that member still runs and announces the address.
        var isAddressReused = info.Refusal == PeerRefusal.WrongNode && !_dialer.IsChecking(address);
        if (info.Refusal != PeerRefusal.None && info.Kind == CloseKind.PeerRefused && !isAddressReused)
        {
            _metrics.PeerRefused(info.Refusal);
            LogPeerRefused(address.ToString(), info.Refusal, info.ClaimedPeer?.Cluster, info.ClaimedPeer?.Node, info.Reason);
        }

        if (connection.IsOutgoing && info.Kind is not (CloseKind.EndpointClosed or CloseKind.Superseded))
        {
            _dialer.Failed(address, info);
        }
    }

    void ITransportHandler.StreamOpened(ITransportStream stream)
    {
        if (stream.Connection.State is PeerSession session)
        {
            stream.State = new InLane(session, stream, _options, _laneFrameBytesMax, _subscribers, _events);
        }
        else
        {
            stream.Reset(CloseProtocol);
        }
    }

    void ITransportHandler.StreamData(ITransportStream stream, ReadOnlySpan<byte> data, bool end)
    {
        var fault = FrameFault.None;
        var good = stream.State switch
        {
            InLane lane => lane.Receive(data, out fault),
            OutStream lane => lane.Receive(data, out fault),
            InterestStream interest => interest.Receive(data, out fault),
            _ => true,
        };
        // Frames before the invalid one were processed. The next connection resends
        // what is not settled, so no Control message is lost or duplicated.
        if (!good && fault == FrameFault.TooLong && stream.State is InLane { IsLane: false })
        {
            // The peer has a higher limit for Ephemeral messages or key-values. Only this message is lost.
            _metrics.MessageDropped(LossReason.TooLarge);
            stream.Reset(CloseProtocol);
        }
        else if (!good)
        {
            _metrics.MessageDropped(LossReason.Malformed);
            LogMalformed(stream.Connection.Peer.Node, fault);
            stream.Connection.Close(CloseProtocol, $"malformed frame: {fault}");
        }
        else if (end && stream.State is OutStream or InterestStream or InLane { IsLane: true })
        {
            stream.Connection.Close(CloseProtocol, "a lane has ended");
        }
        else if (end)
        {
            // A single message is complete. Closing this direction too lets QUIC free the stream, so that the peer can open another one.
            stream.Complete();
        }
    }

    void ITransportHandler.StreamWritable(ITransportStream stream)
    {
        if (stream.State is OutStream lane)
        {
            lane.Lane.Pump();
        }
        else
        {
            (stream.Connection.State as PeerSession)?.Acknowledge();
        }
    }

    void ITransportHandler.StreamClosed(ITransportStream stream)
    {
        if (stream.Connection.IsOpen && stream.State is OutStream or InterestStream or InLane { IsLane: true })
        {
            stream.Connection.Close(CloseProtocol, "a lane has ended");
        }
    }

    void ITransportHandler.DatagramReceived(ITransportConnection connection, ReadOnlySpan<byte> datagram)
    {
        if (connection.State is not PeerSession session)
        {
            return;
        }

        if (IsMembership(datagram))
        {
            _udp.Heard(connection);
            _events.DatagramReceived(session.Peer, session.ReplyAddress, datagram);
        }
        else if (FrameCodec.TryReadDatagram(datagram, out var frame, out _))
        {
            _subscribers.Deliver(session.Peer, Profile.Ephemeral, frame.MessageId, frame.Topic, frame.Body, frame.Trace, frame.IsBroadcast, frames: null, frame.Headers);
        }
        else
        {
            _metrics.MessageDropped(LossReason.Malformed);
        }
    }

    void ITransportHandler.BatchEnded(ITransportConnection connection) => (connection.State as PeerSession)?.Acknowledge();

    /// <summary>Closes the connection to a dead member if it has stalled, because only a dial finds a new process at that address.</summary>
    private void CloseIfDeadAndStalled(PeerLink? link)
    {
        if (link?.KeptSession?.Connection.Unacknowledged > StallWatch.Least * _events.SizeFactor)
        {
            link.CloseKept();
        }
    }

    private void WarnOfDuplicateName(IPEndPoint remote)
    {
        // System.Net.Quic does not carry the reason of a close, so there only the address shows that a node has reached itself.
        if (!_stopping && !Endpoints.IsOwn(remote, _endpoint!.LocalEndPoint, _options.Mesh.AdvertiseAddress))
        {
            LogNamesake(remote.ToString(), _self.ToString());
        }
    }

    /// <summary>Logs once that the system refuses to send packets, with its reason, and once that sending works again.</summary>
    private void WarnOfSending()
    {
        var problem = _endpoint!.SendProblem;
        if (problem is not null && _sendProblem is null)
        {
            LogCannotSend(problem);
        }
        else if (problem is null && _sendProblem is not null)
        {
            LogSendsAgain();
        }

        _sendProblem = problem;
    }

    private PeerLink MakeLink(MemberId peer) => new(_self, peer, BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(8)), _settings);

    private static bool TrySendNow(ITransportConnection? connection, ReadOnlySpan<byte> datagram, bool urgent)
        => connection is { IsOpen: true } && connection.TrySendDatagram(datagram, default, urgent ? DatagramClass.Probe : DatagramClass.Data);
}
