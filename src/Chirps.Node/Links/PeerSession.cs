using System.Diagnostics;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node.Interest;
using Chirps.Quic;

namespace Chirps.Node.Links;

/// <summary>
/// One connection to a peer: the lanes that are open on it, and what is known about the peer's process. Written by the
/// transport's thread of this connection; the link reads it under its own lock.
/// </summary>
internal sealed class PeerSession
{
    /// <summary>How many streams for single messages may be open at a time. As many abandoned ones may still hold their bytes.</summary>
    private const int SinglesMax = 64;

    /// <summary>Reset code of a stream that was abandoned for a newer one.</summary>
    private const ulong SingleDropped = 4;

    private readonly List<InLane> _due = [];
    private readonly Queue<ITransportStream> _singles = new();
    private readonly Queue<ITransportStream> _abandoned = new();
    private readonly ITransportStream _first; // carries the hello, and then the urgent lane
    private bool _hasAskedToRenew;
    private volatile bool _refusesHeaders;
    private int _firstTaken; // 1 once the urgent lane uses it
    private int _renewWanted;
    private int _lanes; // a bit for each lane that the peer has opened on this connection: a second stream for one would break its order

    /// <summary>Opens the first stream and writes the hello to it.</summary>
    public PeerSession(ITransportConnection connection, MemberId peer, PeerLink link, int frameBytesMax)
    {
        Connection = connection;
        Peer = peer;
        Link = link;
        connection.State = this;
        _first = connection.OpenStream(MessageLanes.PriorityOf(MessageLanes.Urgent), connection.CanSendEarly);
        _first.TryWrite(
            FrameCodec.WriteHello(
                stackalloc byte[FrameCodec.ClockedHelloBytes],
                link.Generation,
                frameBytesMax,
                PeerFeatures.TraceContext | PeerFeatures.BroadcastMark | PeerFeatures.Undecided | PeerFeatures.Headers | PeerFeatures.Interest | PeerFeatures.ProtocolLimit,
                (ulong)link.Now.ToUnixTimeMilliseconds()),
            default);
    }

    public ITransportConnection Connection { get; }

    public MemberId Peer { get; }

    public PeerLink Link { get; }

    /// <summary>The generation of the peer's process; 0 before its hello.</summary>
    public ulong Generation { get; private set; }

    /// <summary>The longest frame that the peer accepts.</summary>
    public int PeerFrameBytesMax { get; private set; }

    /// <summary>The extensions of the wire format that the peer supports.</summary>
    public PeerFeatures PeerFeatures { get; private set; }

    /// <summary>How far the peer's clock was ahead of this machine's when it connected; zero for nodes before 0.3.0.</summary>
    public TimeSpan ClockAhead { get; private set; }

    /// <summary>Whether this node sends before the handshake is done, relying on what it knows about the peer.</summary>
    public bool IsEarly { get; private set; }

    /// <summary>Whether the handshake is done. Received data is then authentic and cannot be a replay.</summary>
    public bool IsConfirmed { get; private set; }

    /// <summary>Whether the peer's hello has arrived, so that its process is known.</summary>
    public bool IsPeerKnown { get; private set; }

    /// <summary>Decides when to replace the connection because of its certificates. Used by the node's ticker only.</summary>
    public Renewal Renewal { get; } = new();

    /// <summary>Detects that the connection has stalled and another one is needed. Used by the node's ticker only.</summary>
    public StallWatch Stall { get; } = new();

    /// <summary>Whether a stall of the connection was logged. Used by the node's ticker only.</summary>
    public bool IsStallLogged { get; set; }

    /// <summary>How many dials have checked the peer's address while this connection was in use. Used by the node's ticker only.</summary>
    public int AddressChecks { get; set; }

    /// <summary>The stream of this node's interest, once it is open. Used by <see cref="InterestAnnouncer"/> only.</summary>
    public InterestStream? InterestStream { get; set; }

    /// <summary>The address at the other end of the connection.</summary>
    public MemberAddress RemoteAddress => MemberAddress.FromIPEndPoint(Connection.RemoteEndPoint);

    /// <summary>The address to which membership sends its answers; the default value stands for the one that the peer announces.</summary>
    /// <remarks>The source of an incoming connection may be a proxy. Dialing it after the connection is lost would reach another node, or none.</remarks>
    public MemberAddress ReplyAddress => Connection.IsOutgoing || Link.HasFormerProcess ? RemoteAddress : default;

    /// <summary>When the handshake was done, in <see cref="Stopwatch"/> ticks.</summary>
    public long ConfirmedAt { get; private set; }

    /// <summary>Allows sending before the handshake is done, to the process that the peer had before.</summary>
    public void BeginEarly(ulong generation, int frameBytesMax, PeerFeatures features)
    {
        Generation = generation;
        PeerFrameBytesMax = frameBytesMax;
        PeerFeatures = features;
        IsEarly = true;
    }

    /// <summary>The longest payload that the peer accepts. A node without support for traces leaves no room for one.</summary>
    public int PayloadBytesMax => PeerFrameBytesMax - (TakesTraces ? FrameCodec.HeaderBytesMax : FrameCodec.PlainHeaderBytesMax);

    /// <summary>Returns the longest payload of a topic that the peer accepts.</summary>
    public int PayloadBytesMaxOf(string topic) => (PeerFeatures & PeerFeatures.ProtocolLimit) != 0 ? Topics.PayloadBytesMax(topic, PayloadBytesMax) : PayloadBytesMax + Topics.ExtraBytes(topic);

    /// <summary>Whether the peer is known to read the headers of messages.</summary>
    public bool TakesHeaders => (PeerFeatures & PeerFeatures.Headers) != 0;

    /// <summary>Whether its hello has arrived, and says that it does not. Any thread.</summary>
    public bool RefusesHeaders => _refusesHeaders;

    private bool TakesTraces => (PeerFeatures & PeerFeatures.TraceContext) != 0;

    /// <summary>Returns the trace of a message if the peer supports traces, otherwise none.</summary>
    public TraceContext Fit(in TraceContext trace) => TakesTraces ? trace : default;

    /// <summary>Returns whether to mark a message as a broadcast: only if the peer supports the mark.</summary>
    public bool Fit(bool broadcast) => broadcast && (PeerFeatures & PeerFeatures.BroadcastMark) != 0;

    /// <summary>Records that the handshake is done.</summary>
    public void Confirm()
    {
        // Hello and handshake complete in either order: with early data the hello is first. The link decides once both are done.
        IsConfirmed = true;
        ConfirmedAt = Stopwatch.GetTimestamp();
        IsEarly = false;
        if (IsPeerKnown)
        {
            Link.Admit(this);
        }
    }

    /// <summary>Returns whether this is the peer's first stream for a lane on this connection. Its interest counts as lane <see cref="FrameCodec.LanesMax"/>.</summary>
    public bool TryClaimLane(int lane)
    {
        var bit = 1 << lane;
        var free = (_lanes & bit) == 0;
        _lanes |= bit;
        return free;
    }

    /// <summary>Processes the peer's hello.</summary>
    /// <returns>Whether it is the first one.</returns>
    public bool Hello(in Frame hello)
    {
        if (IsPeerKnown)
        {
            return false;
        }

        IsPeerKnown = true;
        Generation = hello.Generation;
        PeerFrameBytesMax = hello.FrameBytesMax;
        PeerFeatures = hello.Features;
        _refusesHeaders = !TakesHeaders;
        ClockAhead = hello.Clock is 0 or > int.MaxValue * 2000UL ? TimeSpan.Zero : TimeSpan.FromMilliseconds(hello.Clock - (double)Link.Now.ToUnixTimeMilliseconds());
        if (IsConfirmed)
        {
            Link.Admit(this);
        }

        return true;
    }

    /// <summary>Returns a stream for a lane. The urgent lane uses the stream of the hello.</summary>
    public ITransportStream StreamFor(int lane)
        => lane == MessageLanes.Urgent && Interlocked.Exchange(ref _firstTaken, 1) == 0
            ? _first
            : Connection.OpenStream(MessageLanes.PriorityOf(lane), IsEarly);

    /// <summary>Asks the peer to dial again, once per connection.</summary>
    public bool TryAskToRenew()
    {
        var isFirst = !_hasAskedToRenew;
        _hasAskedToRenew = true;
        return isFirst && _first.TryWrite(FrameCodec.WriteRenew(stackalloc byte[FrameCodec.SmallBytesMax]), default);
    }

    /// <summary>Returns the receiver that counts the messages of a lane; <see langword="null"/> if they cannot be accepted.</summary>
    public LaneReceiver? Receiver(in LaneOpening opening, out LaneContinuation continuation)
        => Link.Receiver(opening, IsConfirmed, out continuation);

    /// <summary>Delivers a message to the subscribers.</summary>
    /// <returns><see langword="null"/> if a subscriber has received it, now or before.</returns>
    public RefusalReason? Deliver(in Frame frame, SubscriberTable subscribers, FrameAssembler frames, out Task<bool?>? isWanted)
    {
        isWanted = null;
        var repeatable = frame.Kind == FrameKind.Repeatable;
        if (repeatable && Link.RecentIds.Contains(frame.MessageId, frame.Topic))
        {
            subscribers.CountDuplicate();
            return null;
        }

        var refusal = subscribers.Deliver(Peer, Profile.Control, frame.MessageId, frame.Topic, frame.Body, frame.Trace, frame.IsBroadcast, frames, frame.Headers, out isWanted);

        // A refused message may be sent again, and must then be delivered.
        if (repeatable && refusal is null)
        {
            Link.RecentIds.Add(frame.MessageId, frame.Topic);
        }

        return refusal;
    }

    public void AcknowledgeLater(InLane lane)
    {
        if (_due.Count == 0 || !_due.Contains(lane))
        {
            _due.Add(lane);
        }
    }

    /// <summary>Writes the acknowledgements that are due.</summary>
    public void Acknowledge()
    {
        Link.TakeDecisions((PeerFeatures & PeerFeatures.Undecided) != 0);

        // Backwards, because finished lanes are removed in the loop.
        for (var index = _due.Count - 1; index >= 0; index--)
        {
            if (_due[index].TryAcknowledge())
            {
                _due.RemoveAt(index);
            }
        }
    }

    /// <summary>Records that the peer asks to be dialed again.</summary>
    public void RenewWanted() => Volatile.Write(ref _renewWanted, 1);

    /// <summary>Returns whether the peer has asked for that since the last call.</summary>
    public bool TakeRenewWanted() => Interlocked.Exchange(ref _renewWanted, 0) != 0;

    /// <summary>
    /// Sends one best-effort message on its own stream. If too many are open, abandons the oldest one. If too many abandoned
    /// ones still hold their bytes, drops the new message instead. Any thread.
    /// </summary>
    public SingleSend SendSingle(ReadOnlySpan<byte> header, ReadOnlySpan<byte> payload)
    {
        lock (_singles)
        {
            Forget(_singles);
            Forget(_abandoned);
            // A reset stream holds its bytes until the transport's thread has processed the reset. If
            // senders are faster than that thread, new messages are dropped to keep the memory bounded.
            var full = _singles.Count == SinglesMax;
            if (full && _abandoned.Count == SinglesMax)
            {
                return SingleSend.Dropped;
            }

            if (full)
            {
                var oldest = _singles.Dequeue();
                oldest.Reset(SingleDropped);
                _abandoned.Enqueue(oldest);
            }

            var stream = Connection.OpenStream(MessageLanes.SinglePriority);
            stream.TryWrite(header, payload, flush: false);
            stream.Complete();
            _singles.Enqueue(stream);
            return full ? SingleSend.ReplacedOldest : SingleSend.Sent;
        }
    }

    /// <summary>Removes streams from the front of the queue until one still holds bytes.</summary>
    private static void Forget(Queue<ITransportStream> streams)
    {
        while (streams.TryPeek(out var first) && first.BufferedBytes == 0)
        {
            streams.Dequeue();
        }
    }
}
