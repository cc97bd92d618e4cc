using System.Runtime.CompilerServices;
using Chirps.Engine.Interest;
using Chirps.Engine.Messaging;
using Chirps.Node.Requests;
using Chirps.Quic;

namespace Chirps.Node.Links;

/// <summary>
/// A stream that the peer opened: a lane of numbered messages, acknowledged in its other direction once per
/// receive batch, the interest of the peer, or a single best-effort message. Used on the transport's thread only.
/// </summary>
internal sealed class InLane(PeerSession session, ITransportStream stream, MeshOptions options, int laneFrameBytesMax, SubscriberTable subscribers, IPeerEvents events)
{
    private const int InterestLane = FrameCodec.LanesMax;

    // A peer can open many streams but only a few lanes, so only lanes may buffer long frames.
    private readonly FrameAssembler _frames = new(Math.Max(options.SingleFrameBytesMax, InterestCodec.FrameBytesMax));
    private LaneReceiver? _receiver;
    private int _lane = -1;

    // The last number acknowledged on this connection. It may lag behind the receiver, which counts across connections.
    private ulong _acknowledged;

    // Set after this side answered Lost, because it does not know the peer's epoch. Messages that the peer wrote before it read the answer are ignored, up to the next Open.
    private bool _discards;

    // Whether only accepted requests and answers are unacknowledged. No caller waits for their acknowledgement, so it can share a packet with the answer, or with the next request.
    private bool _mayDelay;

    // The version of the peer's interest that was received last.
    private ulong _interestVersion;

    /// <summary>Whether the stream is a lane, or carries the interest. Such a stream ends only with its connection.</summary>
    public bool IsLane => _lane >= 0;

    /// <summary>Processes received bytes.</summary>
    /// <returns>Whether they were valid. If not, the connection must be closed.</returns>
    public bool Receive(ReadOnlySpan<byte> data, out FrameFault fault)
    {
        while (_frames.TryTake(ref data, out var bytes, out fault))
        {
            if (!FrameCodec.TryRead(bytes, out var frame, out fault))
            {
                return false;
            }

            if (!Apply(frame))
            {
                fault = FrameFault.OutOfPlace;
                return false;
            }
        }

        return fault == FrameFault.None;
    }

    /// <summary>Writes the acknowledgement that is due, if the stream has room. Otherwise the next batch, or the next free room, tries again.</summary>
    [SkipLocalsInit]
    public bool TryAcknowledge()
    {
        if (_lane == InterestLane)
        {
            return TryAcknowledgeInterest();
        }

        Span<byte> bytes = stackalloc byte[FrameCodec.AcknowledgeBytesMax];
        Span<Refusal> refusals = stackalloc Refusal[FrameCodec.RefusalsMax];
        while (_receiver is { } receiver && _acknowledged < receiver.Decided)
        {
            // An acknowledgement covers all numbers before it, so the same frame must list the refused ones among them.
            var count = receiver.Refusals(_acknowledged, refusals, out var upTo);
            var isDelayed = _mayDelay && count == 0;
            if (!stream.TryWrite(FrameCodec.WriteAcknowledge(bytes, upTo, refusals[..count]), default, flush: !isDelayed))
            {
                return false;
            }

            if (isDelayed)
            {
                stream.FlushDelayed();
            }

            _acknowledged = upTo;
            _mayDelay = upTo == receiver.Received;
        }

        return _receiver is null || _acknowledged >= _receiver.Received;
    }

    private bool Apply(in Frame frame)
    {
        // What a stream of the peer may carry, in this order:
        //   the first stream   Hello, then perhaps Open and messages: it is the urgent lane
        //   another lane       Open, messages; a new Open after this side answered Lost
        //   a single message   Ephemeral or Transfer, and the end of the stream
        //   the interest       Interest, any number of times
        // Renew may come at any point. Anything else closes the connection.
        switch (frame.Kind)
        {
            case FrameKind.Hello when _lane < 0:
                return session.Hello(frame);
            case FrameKind.Open when _lane < 0 || _discards:
                return Open(frame.Opening);
            case FrameKind.Message or FrameKind.Repeatable or FrameKind.Skip when _discards:
                return true;
            case FrameKind.Message or FrameKind.Repeatable or FrameKind.Skip when _receiver is { } receiver:
                return TakeNumbered(receiver, frame);
            case FrameKind.Renew:
                session.RenewWanted();
                return true;
            case FrameKind.Ephemeral when _lane < 0:
                subscribers.Deliver(session.Peer, Profile.Ephemeral, frame.MessageId, frame.Topic, frame.Body, frame.Trace, frame.IsBroadcast, _frames, frame.Headers);
                return true;
            case FrameKind.Interest when _lane is < 0 or InterestLane:
                return TakeInterest(frame.Body);
            case FrameKind.Transfer when _lane < 0:
                events.TransferReceived(session.Peer, session.ReplyAddress, frame.Body);
                return true;
            default:
                return false;
        }
    }

    private bool Open(in LaneOpening opening)
    {
        if (session.IsPeerKnown && opening.Generation != session.Generation)
        {
            return false;
        }

        if ((_lane >= 0 && _lane != opening.Lane) || (_lane < 0 && !session.TryClaimLane(opening.Lane)))
        {
            return false;
        }

        _lane = opening.Lane;
        _frames.FrameBytesMax = laneFrameBytesMax;
        stream.Priority = MessageLanes.AcknowledgePriorityOf(_lane);
        _receiver = session.Receiver(opening, out var continuation);
        _discards = _receiver is null;
        if (_receiver is null)
        {
            // If a later epoch of the lane is in use on another stream, this one is outdated and needs no answer.
            return continuation == LaneContinuation.Stale
                || stream.TryWrite(FrameCodec.WriteLost(stackalloc byte[FrameCodec.SmallBytesMax], opening.Epoch), default);
        }

        // Acknowledged again from the peer's first number: it may have missed the last acknowledgements of its previous connection.
        _acknowledged = opening.First - 1;
        _mayDelay = false;
        session.AcknowledgeLater(this);
        return true;
    }

    private bool TakeInterest(ReadOnlySpan<byte> body)
    {
        if (_lane < 0)
        {
            if (!session.TryClaimLane(InterestLane))
            {
                return false;
            }

            _lane = InterestLane;
            stream.Priority = MessageLanes.AcknowledgePriorityOf(_lane);
        }

        if (!session.Link.TryReceiveInterest(session.Connection.Id, body, out var version))
        {
            return false;
        }

        if (version != 0)
        {
            _interestVersion = version;
            session.AcknowledgeLater(this);
        }

        return true;
    }

    /// <summary>The acknowledgment promises that emitted messages reach the peer, and they go to present members only. A peer can be connected while it is unknown, or considered dead.</summary>
    private bool TryAcknowledgeInterest()
        => session.IsPeerKnown
            && events.IsPresent(session.Peer, session.Generation)
            && stream.TryWrite(FrameCodec.WriteInterestAcknowledge(stackalloc byte[FrameCodec.SmallBytesMax], _interestVersion), default);

    private bool TakeNumbered(LaneReceiver receiver, in Frame frame)
    {
        switch (receiver.Take(frame.Sequence))
        {
            case LaneReceipt.Gap:
                return false;
            case LaneReceipt.Duplicate:
                subscribers.CountDuplicate();
                return true;
            default:
                break;
        }

        session.AcknowledgeLater(this);
        _mayDelay = _mayDelay && RequestFrame.IsTopic(frame.Topic);
        if (frame.Kind == FrameKind.Skip)
        {
            return true;
        }

        if (session.Deliver(frame, subscribers, _frames, out var isWanted) is { } reason)
        {
            receiver.Refuse(reason);
        }
        else if (isWanted is not null)
        {
            session.Link.Await(receiver, frame, isWanted);
        }

        return true;
    }
}
