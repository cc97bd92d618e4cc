using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Chirps.Engine.Interest;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Links;

/// <summary>
/// The link between this node and one peer: the message lanes in both directions, which outlive connections, and the
/// connection they use. Thread-safe, except for members that are marked otherwise.
/// </summary>
/// <remarks>
/// If both peers dial at the same time, both keep the connection dialed by the peer with the lower name. A connection
/// can be replaced at any time: unsettled messages are resent on the next one, and the peer, which counts per lane and
/// not per connection, drops duplicates.
/// </remarks>
internal sealed class PeerLink
{
    /// <summary>Close code of a connection that was replaced by another one.</summary>
    public const ulong CloseReplaced = 1;

    /// <summary>Its close reason. The code is also used for other closes that need no reaction.</summary>
    public const string ReplacedReason = "replaced by another connection";

    /// <summary>How many ids of repeatable messages are remembered for each peer.</summary>
    public const int RepeatableIds = 4096;

    private const string DeadReason = "the peer was declared dead";

    /// <summary>How long messages in flight wait for a peer that has left.</summary>
    private static readonly TimeSpan _lastAcknowledgements = TimeSpan.FromSeconds(1);

    private readonly MemberId _self;
    private readonly LinkSettings _settings;
    private readonly ConcurrentQueue<Decision> _decisions = new();

    // Guards which connection is used. Taken before the locks of the lanes, never while one of them is held.
    private readonly Lock _sessions = new();

    // Written by the transport's thread, and read by every sender of an emitted message.
    private readonly Lock _interestGate = new();
    private readonly PeerInterest _interest = new(InterestLimits.Default);

    private readonly SendLane?[] _lanes = new SendLane?[FrameCodec.LanesMax];
    private readonly LaneReceiver?[] _receivers = new LaneReceiver?[FrameCodec.LanesMax];

    // The first half of this link's message ids, random once per link. The second half is a counter, so an id needs no random bytes.
    private readonly ulong _idHigh;

    // The lanes that exist, in the order of their numbers. In a large mesh, most links have none.
    private volatile SendLane[] _usedLanes = [];

    private ulong _receiverGeneration; // the generation of the peer whose messages _receivers count
    private long _idLow;
    private ulong _announcedVersion;
    private PeerSession? _current;

    // The session of an earlier process of the peer that still runs, although a newer one has taken its name.
    private volatile PeerSession? _former;

    // From the peer's last hello. Early data on the next connection relies on it.
    private (ulong Generation, int FrameBytesMax, PeerFeatures Features) _known;

    private FailureReason _stopped;
    private volatile bool _delivered;
    private long _leftAt; // a timestamp while sends wait for a peer that has left; otherwise 0
    private int _isWatched; // 1 while a call of CheckSends is owed

    public PeerLink(MemberId self, MemberId peer, ulong idHigh, LinkSettings settings)
    {
        _self = self;
        Peer = peer;
        _idHigh = idHigh;
        _settings = settings;
        Backoff = new DialBackoff();
    }

    public MemberId Peer { get; }

    /// <summary>The generation of this node's process.</summary>
    public ulong Generation => _settings.Generation;

    /// <summary>The current time of this machine.</summary>
    public DateTimeOffset Now => _settings.Clock.GetUtcNow();

    /// <summary>Whether the difference between the clocks was logged. Written by the node's ticker.</summary>
    public bool IsClockSkewLogged { get; set; }

    /// <summary>The backoff of dials to the peer. Callers lock it.</summary>
    public DialBackoff Backoff { get; }

    /// <summary>The number of consecutive dials that the peer did not answer although it was connected.</summary>
    public int UnansweredDials { get; set; }

    /// <summary>The address at which the peer has last answered a check.</summary>
    public ProcessAddress? ReachedAt { get; set; }

    /// <summary>Whether an earlier process of the peer is connected too. Only the address then tells the two apart, see <see cref="ConnectionTo"/>.</summary>
    public bool HasFormerProcess => _former is not null;

    /// <summary>Which side refused the other's certificate, and why, if that ended the last attempt to connect. Written by the transport's thread.</summary>
    public (CloseKind Kind, PeerRefusal Refusal)? DialRefusal { get; set; }

    /// <summary>The connection for datagrams and reports: the newest open one.</summary>
    public ITransportConnection? Connection { get; private set; }

    /// <summary>Returns the connection for a datagram to an address of the peer. An earlier process that still runs at that address gets its own answers, not the process that took its name.</summary>
    public ITransportConnection? ConnectionTo(MemberAddress address)
        => _former is { Connection: { IsOpen: true } connection } && MemberAddress.FromIPEndPoint(connection.RemoteEndPoint) == address ? connection : Connection;

    /// <summary>The connection that carries the messages.</summary>
    public PeerSession? Session => Volatile.Read(ref _current);

    /// <summary>The connection that stays open although the peer was declared dead, see <see cref="KeepAfterDeath"/>.</summary>
    public PeerSession? KeptSession { get; private set; }

    /// <summary>When the link last gained or lost a connection, in <see cref="Stopwatch"/> ticks. What it knows of the peer is kept for a while after that.</summary>
    public long LastChange { get; private set; } = Stopwatch.GetTimestamp();

    /// <summary>The limit for Control payloads that the peer has announced last.</summary>
    public int PayloadBytesMax { get; private set; } = int.MaxValue;

    /// <summary>Whether the link was never used. Its peer may not exist.</summary>
    public bool IsUnused => _known.Generation == 0 && _receiverGeneration == 0 && _usedLanes.Length == 0;

    /// <summary>Returns the features in the last hello of one of the peer's processes; <see langword="null"/> if none has arrived.</summary>
    public PeerFeatures? FeaturesOf(ulong generation)
    {
        lock (_sessions)
        {
            return _known.Generation == generation ? _known.Features : null;
        }
    }

    /// <summary>The ids of recent messages that the peer may send again. Transport's thread.</summary>
    public RecentIds RecentIds { get; } = new(RepeatableIds);

    /// <summary>The latest version of this node's interest that the peer has acknowledged. Written by the transport's thread.</summary>
    public ulong AnnouncedVersion
    {
        get => Volatile.Read(ref _announcedVersion);
        set => Volatile.Write(ref _announcedVersion, value);
    }

    /// <summary>Returns whether the peer has a subscriber for a topic, or may have one.</summary>
    public bool Wants(Member peer, string topic, InterestKey key)
    {
        lock (_interestGate)
        {
            return _interest.Wants(peer.Generation.Value, topic, key);
        }
    }

    /// <summary>Returns whether the subscriptions of the peer are known.</summary>
    public bool IsInterestKnown(Member peer)
    {
        lock (_interestGate)
        {
            return _interest.IsKnown(peer.Generation.Value);
        }
    }

    /// <inheritdoc cref="PeerInterest.TryReceive" />
    public bool TryReceiveInterest(long connection, ReadOnlySpan<byte> body, out ulong version)
    {
        lock (_interestGate)
        {
            return _interest.TryReceive(connection, body, out version);
        }
    }

    /// <summary>Delays the acknowledgement of a message until it is known whether the message has a subscriber. Transport's thread.</summary>
    /// <param name="receiver">The receiver of the message's lane.</param>
    /// <param name="frame">The message.</param>
    /// <param name="isWanted">Whether the message has a subscriber; <see langword="null"/> if that remains undecided.</param>
    public void Await(LaneReceiver receiver, in Frame frame, Task<bool?> isWanted)
    {
        receiver.Await();
        _ = DecideAsync(receiver, frame.Sequence, frame.MessageId, isWanted);
    }

    /// <summary>Settles the messages for which that is now known. Transport's thread.</summary>
    /// <param name="takesUndecided">Whether the peer understands the answer "undecided". If not, such a message counts as delivered, which it may be.</param>
    public void TakeDecisions(bool takesUndecided)
    {
        while (_decisions.TryDequeue(out var decision))
        {
            if (decision.IsWanted == false)
            {
                // The peer may send the message again, and it must then be delivered.
                RecentIds.Remove(decision.Id);
            }

            decision.Receiver.Decide(decision.Sequence, decision.IsWanted switch
            {
                false => RefusalReason.NoSubscriber,
                null when takesUndecided => RefusalReason.Undecided,
                _ => null,
            });
        }
    }

    private async Task DecideAsync(LaneReceiver receiver, ulong sequence, Guid id, Task<bool?> isWanted)
    {
        // Leave the transport's thread: if the task has already completed, the rest would run on it.
        await Task.Yield();
        _decisions.Enqueue(new Decision(receiver, sequence, id, await isWanted.ConfigureAwait(false)));
        Session?.Connection.Wake();
    }

    /// <summary>Records that the peer has acknowledged a message. Any thread.</summary>
    public void Delivered() => _delivered = true;

    /// <summary>Returns whether the peer has acknowledged a message since the last call.</summary>
    public bool TakeDelivered()
    {
        var delivered = _delivered;
        _delivered = false;
        return delivered;
    }

    /// <summary>The number of unsettled Control messages.</summary>
    public int Pending => _usedLanes.Sum(static lane => lane.Pending);

    /// <summary>Returns the state of each lane.</summary>
    public IReadOnlyList<LaneReport> LaneReports() => [.. _usedLanes.Select(lane => lane.Report())];

    /// <summary>Sends a message; completes when it is settled.</summary>
    [SkipLocalsInit]
    public ValueTask<SendResult> Send(ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken)
    {
        var message = new ControlMessage(payload, topic, stackalloc byte[FrameCodec.TopicBytesMax], settings, _settings);
        cancellationToken.ThrowIfCancellationRequested();
        var awaited = AwaitedSend.Rent(settings.ContinuesInline);
        Send(message, awaited, index: 0, cancellationToken);
        return awaited.Task;
    }

    /// <summary>Sends a message, and tells a listener when it is settled.</summary>
    public void Send(in ControlMessage message, ISendListener listener, int index, CancellationToken cancellationToken)
    {
        _settings.Metrics.MessageSent(Profile.Control, message.Payload.Length);
        Lane(message.Lane).Send(message, listener, index, cancellationToken);
        Watch(isDueSoon: message.IsDueSoon || Session is null);
    }

    /// <summary>Returns an id for a message of this link.</summary>
    public Guid NextId()
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, _idHigh);
        BinaryPrimitives.WriteInt64BigEndian(bytes[8..], Interlocked.Increment(ref _idLow));
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>Returns a number above all epochs that this node has used.</summary>
    public ulong NextEpoch() => _settings.NextEpoch();

    /// <inheritdoc cref="LinkSettings.Log"/>
    public ILogger Log => _settings.Log;

    /// <inheritdoc cref="LinkSettings.Thread"/>
    public WorkThread? Thread => _settings.Thread;

    /// <summary>Connects to the peer unless it is already connected.</summary>
    public void Dial() => _settings.Dial(this);

    /// <summary>Settles the sends whose deadline has passed, and dials if others wait for a connection. Must follow each call of <see cref="LinkSettings.Waits"/>.</summary>
    public void CheckSends()
    {
        // Cleared first, so that a concurrent send is either counted here or sees the flag.
        Interlocked.Exchange(ref _isWatched, 0);
        if (Pending == 0)
        {
            Volatile.Write(ref _leftAt, 0);
            return;
        }

        var leftAt = Volatile.Read(ref _leftAt);
        if (leftAt != 0 && (Session is null || Stopwatch.GetElapsedTime(leftAt) > _lastAcknowledgements))
        {
            Volatile.Write(ref _leftAt, 0);
            GiveUp(FailureReason.NodeDead);
            return;
        }

        Watch();
        foreach (var lane in _usedLanes)
        {
            lane.Expire(Stopwatch.GetTimestamp());
            if (lane.NeedsConnection)
            {
                Dial();
            }
        }
    }

    /// <summary>Settles all sends after the peer is gone for good: the outcome of sent messages is unknown, and waiting ones are rejected.</summary>
    public void GiveUp(FailureReason reason)
    {
        foreach (var lane in _usedLanes)
        {
            lane.GiveUpAll(reason);
        }
    }

    /// <summary>Rejects waiting sends. Those in flight wait a little, because a peer that leaves acknowledges them until it closes the connection.</summary>
    public void PeerLeft()
    {
        Array.ForEach(_usedLanes, static lane => lane.RejectWaiting(FailureReason.NodeDead));
        Volatile.Write(ref _leftAt, Stopwatch.GetTimestamp());
        Watch(isDueSoon: true);
    }

    /// <summary>
    /// Closes the connections to the peer, for example after it was declared dead. A killed process does not close them, and its successor does not know them: until they time out,
    /// everything sent on them would be lost, including the messages that let the peer rejoin.
    /// </summary>
    /// <param name="reason">The close reason, which the peer reads if it still runs.</param>
    public void Abandon(string reason = DeadReason)
    {
        ITransportConnection?[] connections;
        lock (_sessions)
        {
            connections = [Connection, _current?.Connection];
        }

        foreach (var connection in connections)
        {
            connection?.Close(CloseReplaced, reason);
        }
    }

    /// <summary>Replaces <see cref="Abandon"/> in a large mesh. There, a member that was only slow would return to a handshake with every node, and be declared dead again.</summary>
    public void KeepAfterDeath()
    {
        lock (_sessions)
        {
            KeptSession = _current;
        }
    }

    /// <summary>Closes <see cref="KeptSession"/>, if there is one.</summary>
    public void CloseKept() => KeptSession?.Connection.Close(CloseReplaced, DeadReason);

    /// <summary>Handles the news that a process of the peer is a member.</summary>
    public void PeerPresent(ulong generation)
    {
        if (KeptSession?.Generation < generation)
        {
            CloseKept();
        }

        KeptSession = null;
        Volatile.Write(ref _leftAt, 0);
        Session?.Connection.Wake(); // its interest may wait for an acknowledgment, see InLane
    }

    /// <summary>Rejects waiting sends and all later ones, because this node stops.</summary>
    public void Stop()
    {
        lock (_sessions)
        {
            _stopped = FailureReason.Stopping;
        }

        foreach (var lane in _usedLanes)
        {
            lane.Stop();
        }
    }

    /// <summary>Adds a new connection. Datagrams may use it at once; messages wait for the peer's hello.</summary>
    public void Connected(ITransportConnection connection)
    {
        lock (_sessions)
        {
            LastChange = Stopwatch.GetTimestamp();
            if (_current is null || !_current.Connection.IsOpen)
            {
                Connection = connection;
            }
        }
    }

    /// <summary>Resends unsettled messages as early data on a resumed connection. They are addressed to the process that the peer had before.</summary>
    public void BeginEarly(PeerSession session)
    {
        lock (_sessions)
        {
            if (_current is null && _known.Generation != 0)
            {
                session.BeginEarly(_known.Generation, _known.FrameBytesMax, _known.Features);
                Use(session);
            }
        }
    }

    /// <summary>Decides, once the peer's hello has identified its process, whether the new connection carries the messages.</summary>
    /// <remarks>
    /// Two nodes often dial each other at the same time. Both must keep the same one of the two connections without asking each other, so the decision uses only what both know: the
    /// generations and the names. If they decided differently, each would close the connection that the other keeps, and they would redial forever.
    /// </remarks>
    public void Admit(PeerSession session)
    {
        PeerSession? replaced = null;
        lock (_sessions)
        {
            var other = _current;
            if (ReferenceEquals(other, session))
            {
                PayloadBytesMax = session.PayloadBytesMax;
                _known = (session.Generation, session.PeerFrameBytesMax, session.PeerFeatures);
                Array.ForEach(_usedLanes, lane => lane.PeerKnown(session));
                _settings.Admitted(Peer);
                return;
            }

            var better = other is null || !other.Connection.IsOpen || ConnectionTieBreak.Replaces(
                session.Generation,
                other.Generation,
                session.Connection.IsOutgoing == other.Connection.IsOutgoing,
                IsPreferred(session),
                other.IsConfirmed ? Stopwatch.GetElapsedTime(other.ConfirmedAt) : TimeSpan.Zero,
                isFallback: session.Connection.Handshake == HandshakeKind.Tcp && other is { IsConfirmed: true, Connection.Handshake: not HandshakeKind.Tcp });
            replaced = better ? other : session;
            if (better)
            {
                PayloadBytesMax = session.PayloadBytesMax;
                _known = (session.Generation, session.PeerFrameBytesMax, session.PeerFeatures);
                Use(session);
                _settings.Admitted(Peer);
            }
            else if (session.Generation < other!.Generation)
            {
                // Left open for membership, so that the earlier process learns of the later one, see ConnectionTo.
                (replaced, _former) = (_former, session);
            }
        }

        // Outside the lock: closing calls back into this link.
        replaced?.Connection.Close(CloseReplaced, ReplacedReason);
    }

    /// <summary>Removes a closed connection. Unsettled messages are resent on the next one.</summary>
    public void Disconnected(PeerSession session)
    {
        lock (_interestGate)
        {
            _interest.Disconnected(session.Connection.Id);
        }

        lock (_sessions)
        {
            LastChange = Stopwatch.GetTimestamp();
            if (ReferenceEquals(Connection, session.Connection))
            {
                Connection = null;
            }

            if (ReferenceEquals(_former, session))
            {
                _former = null;
            }

            if (ReferenceEquals(KeptSession, session))
            {
                KeptSession = null;
            }

            if (!ReferenceEquals(_current, session))
            {
                return;
            }

            _current = null;
            foreach (var lane in _usedLanes)
            {
                lane.Detach(session);
            }
        }

        Watch(isDueSoon: true);
    }

    /// <summary>Returns the receiver that counts the messages of one of the peer's lanes. Transport's thread.</summary>
    /// <param name="opening">The peer's opening of the lane.</param>
    /// <param name="confirmed">Whether the handshake is done. Before that, nothing may start that a replayed packet could start twice.</param>
    /// <param name="continuation">How the lane continues what was received before.</param>
    /// <returns><see langword="null"/> if the messages cannot be accepted.</returns>
    public LaneReceiver? Receiver(in LaneOpening opening, bool confirmed, out LaneContinuation continuation)
    {
        continuation = LaneContinuation.Lost;

        // Messages for an earlier process of this node must not reach this one: the earlier process may have received them already.
        var means = opening.PeerGeneration == 0 || opening.PeerGeneration == Generation;
        if (!means || (!confirmed && (opening.Generation != _receiverGeneration || _receivers[opening.Lane]?.Epoch != opening.Epoch)))
        {
            return null;
        }

        if (opening.Generation < _receiverGeneration)
        {
            continuation = LaneContinuation.Stale;
            return null;
        }

        if (opening.Generation > _receiverGeneration)
        {
            _receiverGeneration = opening.Generation;
            foreach (ref var former in _receivers.AsSpan())
            {
                former?.End();
                former = null;
            }
        }

        // Each epoch has its own receiver, so that a stream of an earlier epoch cannot change the count.
        var known = _receivers[opening.Lane];
        var receiver = known is null || (opening.Epoch > known.Epoch && opening.First == 1) ? new LaneReceiver() : known;
        continuation = receiver.Open(opening.Epoch, opening.First, opening.Window);
        if (continuation is not (LaneContinuation.New or LaneContinuation.Known))
        {
            return null;
        }

        if (receiver != known)
        {
            known?.End();
            _receivers[opening.Lane] = receiver;
        }

        return receiver;
    }

    private void Watch(bool isDueSoon = false)
    {
        try
        {
            if (Volatile.Read(ref _isWatched) == 0 && Interlocked.Exchange(ref _isWatched, 1) == 0)
            {
                _settings.Waits(this);
            }

            if (isDueSoon)
            {
                _settings.DueSoon();
            }
        }
        catch (OutOfMemoryException)
        {
            Volatile.Write(ref _isWatched, 0); // the next send tries again
        }
    }

    private bool IsPreferred(PeerSession session) => (_self.CompareTo(Peer) < 0) == session.Connection.IsOutgoing;

    private void Use(PeerSession session)
    {
        Volatile.Write(ref _current, session);
        Connection = session.Connection;
        foreach (var lane in _usedLanes)
        {
            lane.Attach(session);
        }
    }

    private SendLane Lane(int number)
    {
        if (Volatile.Read(ref _lanes[number]) is { } known)
        {
            return known;
        }

        lock (_sessions)
        {
            if (_lanes[number] is { } made)
            {
                return made;
            }

            // Created under the session lock, so that the lane is attached either here or by the next Use.
            var lane = new SendLane(this, number, _settings.Limits, _settings.Memory.AddLane(), _settings.Metrics);
            if (_current is { } session)
            {
                lane.Attach(session);
            }

            if (_stopped != FailureReason.None)
            {
                lane.Stop();
            }

            _usedLanes = [.. _lanes[..number].OfType<SendLane>(), lane, .. _lanes[number..].OfType<SendLane>()];
            Volatile.Write(ref _lanes[number], lane);
            return lane;
        }
    }

    /// <summary>Whether a message has a subscriber, for a message whose acknowledgement waited for that.</summary>
    private readonly record struct Decision(LaneReceiver Receiver, ulong Sequence, Guid Id, bool? IsWanted);
}
