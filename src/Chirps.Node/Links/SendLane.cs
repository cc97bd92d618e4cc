using System.Runtime.CompilerServices;
using Chirps.Engine.Messaging;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Links;

/// <summary>
/// Sends the Control messages of one lane to one peer, in order, across connections: unacknowledged messages are resent
/// on the next connection, and the peer drops duplicates.
/// </summary>
/// <remarks>
/// Two bounded places hold sends: the waiting queue, whose sends need a connection or room and were certainly not sent,
/// and the window of numbered sends, whose outcome only an acknowledgement tells. Writers share one lock per lane and
/// peer. Acknowledgements come from the transport's thread and share only the short lock of the window with writers.
/// </remarks>
internal sealed partial class SendLane : IGuardedWork
{
    private readonly PeerLink _link;
    private readonly int _lane;
    private readonly LimitOptions _limits;
    private readonly SendMemory.Lane _memory;
    private readonly MeshMetrics _metrics;

    // Two locks, taken in this order:
    //   _writing  held while writing to the lane: keeps the order of messages, and guards all fields but those below
    //   _gate     held for a few instructions: guards the window, the epoch and _peerHasEpoch, which acknowledgements change on the transport's thread
    private readonly Lock _writing = new();
    private readonly Lock _gate = new();

    private readonly PendingQueue _waiting = new();
    private readonly SendWindow<PendingSend> _window;
    private OutStream? _stream;
    private PeerSession? _session;
    private ulong _peerGeneration;
    private ulong _epoch;

    // Message numbers. Everything up to _written is on the current stream; the rest follows when the stream has room.
    // Everything up to _everWritten was on some stream of this epoch, and may have arrived.
    // From _firstOfStream on, nothing was on an earlier connection: only those messages can be sent to another process, see Restart.
    private ulong _written;
    private ulong _everWritten;
    private ulong _firstOfStream = 1;

    private long _delivered;
    private long _retransmitted;
    private int _pumping; // 1 while a run is queued and has not started
    private bool _peerHasEpoch;
    private bool _stopped;

    public SendLane(PeerLink link, int lane, LimitOptions limits, SendMemory.Lane memory, MeshMetrics metrics)
    {
        _link = link;
        _lane = lane;
        _limits = limits;
        _memory = memory;
        _metrics = metrics;
        _window = new SendWindow<PendingSend>(limits.ControlWindow, limits.ControlWindowBytes);
        _epoch = link.NextEpoch();
    }

    /// <summary>The number of unsettled sends.</summary>
    public int Pending
    {
        get
        {
            lock (_gate)
            {
                return _window.Count + _waiting.Count;
            }
        }
    }

    /// <summary>Returns the state of the lane.</summary>
    public LaneReport Report()
    {
        lock (_gate)
        {
            return new LaneReport(_lane, _window.Count, _waiting.Count, _window.Bytes + _waiting.Bytes, _delivered, Interlocked.Read(ref _retransmitted));
        }
    }

    /// <summary>Whether sends wait for a connection.</summary>
    public bool NeedsConnection
    {
        get
        {
            lock (_writing)
            {
                return _session is null && Pending > 0;
            }
        }
    }

    /// <summary>Whether the peer has acknowledged a message of the current epoch, and therefore knows the epoch.</summary>
    private bool PeerHasEpoch
    {
        get
        {
            lock (_gate)
            {
                return _peerHasEpoch;
            }
        }
    }

    /// <summary>Sends a message, and tells a listener when it is settled.</summary>
    public void Send(in ControlMessage message, ISendListener listener, int index, CancellationToken cancellationToken)
    {
        var send = PendingSend.Rent(message, listener, index);
        if (cancellationToken.CanBeCanceled)
        {
            send.CancelWith(this, cancellationToken);
        }

        bool isCanceled;
        var dial = false;
        OutStream? stream;
        lock (_writing)
        {
            // A cancellation before this point has found nothing to cancel. A later one waits for the lock.
            isCanceled = cancellationToken.IsCancellationRequested;
            if (!isCanceled)
            {
                send.Id = message.Settings.MessageId ?? message.BroadcastId ?? _link.NextId();
                send.IsReserved = _memory.TryTake(send.Bytes);

                // A lane keeps its order: while anything waits, a new send must wait behind it, even if there is room now.
                if (!send.IsReserved || _stopped || _session is null || _waiting.Count > 0 || !TryWrite(send, message.EncodedTopic))
                {
                    dial = TryWait(send, message.Settings.NoWait) && _session is null;
                }
            }

            stream = _stream;
        }

        if (isCanceled)
        {
            FinishCanceled(send);
            return;
        }

        // Outside the lock: this may write to the socket, and the acknowledgement may come back before it returns.
        stream?.Flush();
        if (dial)
        {
            _link.Dial();
        }
    }

    /// <summary>Starts using a connection, and resends unsettled messages on it.</summary>
    public void Attach(PeerSession session)
    {
        lock (_writing)
        {
            // Early data can be replayed by an attacker. If the peer already knows the epoch, it
            // drops a replayed message as a duplicate; a new epoch would be started twice.
            if (session.IsEarly && !PeerHasEpoch)
            {
                return; // the peer starts no epoch from early data, and would answer Lost
            }

            if (_peerGeneration != 0 && session.Generation != _peerGeneration)
            {
                // Another process: whether the former one received these messages is unknown.
                Restart(keptFrom: ulong.MaxValue);
            }

            // The stream is opened by the first write, not here: most lanes have nothing to send.
            _peerGeneration = session.Generation;
            _session = session;
            _stream = null;
            _firstOfStream = _everWritten + 1;
            if (Pending > 0)
            {
                Pump();
            }
        }
    }

    /// <summary>Handles the peer's hello on the connection in use, which may come from another process than expected.</summary>
    public void PeerKnown(PeerSession session)
    {
        lock (_writing)
        {
            if (_session is null)
            {
                Attach(session);
            }

            if (!ReferenceEquals(_session, session))
            {
                return;
            }

            // Early data was addressed to the former process. A new process has refused it, so the messages that only this connection carried can be sent to the new one.
            var another = _peerGeneration != 0 && _peerGeneration != session.Generation;
            _peerGeneration = session.Generation;
            if (another)
            {
                Begin(_firstOfStream);
            }
        }

        Pump();
    }

    /// <summary>Stops using a closed connection.</summary>
    public void Detach(PeerSession session)
    {
        lock (_writing)
        {
            if (ReferenceEquals(_session, session))
            {
                _session = null;
                _stream = null;
            }
        }
    }

    /// <summary>Writes waiting sends if there are any, because acknowledgements may have made room. Cheap otherwise. Any thread.</summary>
    public void PumpIfWaiting()
    {
        if (_waiting.Count > 0)
        {
            Pump();
        }
    }

    /// <summary>Writes waiting sends on another thread.</summary>
    public void Pump()
    {
        if (Interlocked.Exchange(ref _pumping, 1) != 0)
        {
            return;
        }

        // Leases and the first message on a connection must not wait for the pool. Full data lanes use it, so that peers do not wait for each other.
        if (_link.Thread is { } thread && (_lane == MessageLanes.Urgent || Volatile.Read(ref _stream) is null))
        {
            thread.Post(this);
        }
        else
        {
            GuardedWork.Queue(this);
        }
    }

    ILogger IGuardedWork.Log => _link.Log;

    void IGuardedWork.Run()
    {
        // Cleared before the queues are read: a send that is added from here on starts another run. Clearing it afterwards could leave a send behind.
        Volatile.Write(ref _pumping, 0);
        Interlocked.MemoryBarrier();
        OutStream? stream;
        lock (_writing)
        {
            if (_stream is null && _session is { } session && Pending > 0)
            {
                OpenStream(session);
            }

            WriteUnwritten();
            WriteWaiting();
            stream = _stream;
        }

        stream?.Flush();
    }

    /// <summary>Numbers a send and writes it, or rejects it if the peer cannot read it.</summary>
    /// <returns><see langword="false"/> if the window has no room; nothing changed.</returns>
    private bool TryWrite(PendingSend send, ReadOnlySpan<byte> topic)
    {
        var payload = send.Payload.Span;
        if (send.Bytes > _session!.PayloadBytesMaxOf(send.Topic))
        {
            Finish(send, SendResult.Rejected(FailureReason.TooLarge, send.Id));
            return true;
        }

        if (send.Headers is not null && !_session.TakesHeaders)
        {
            Finish(send, SendResult.Rejected(FailureReason.HeadersUnsupported, send.Id));
            return true;
        }

        // Copied first: once the send is in the window, it may be settled and reused at any moment.
        var (id, repeatable, trace, broadcast, headers) = (send.Id, send.IsRepeatable, send.Trace, send.IsBroadcast, send.Headers);
        ulong sequence;
        lock (_gate)
        {
            if (!_window.HasRoom(send.Bytes))
            {
                return false;
            }

            sequence = _window.Next;
            send.Sequence = sequence;
            _window.Add(send, send.Bytes);
        }

        if (_stream is null)
        {
            OpenStream(_session);
        }

        if (_written + 1 != sequence)
        {
            // Earlier messages are not on this stream. They wait for room, or the previous connection has settled them, and then nothing else would write this one.
            WriteUnwritten();
        }
        else if (WriteMessage(sequence, id, topic, payload, repeatable, trace, broadcast, headers))
        {
            _written = sequence;
            _everWritten = sequence;
        }

        return true;
    }

    private void OpenStream(PeerSession session)
    {
        var stream = session.StreamFor(_lane);

        // The window is the limit. The stream's own limit is higher, and only resent messages may reach it.
        stream.SendLimit = (int)Math.Min(int.MaxValue, (long)_limits.ControlWindowBytes + _limits.LaneFrameBytesMax + ((long)_limits.ControlWindow * FrameCodec.HeaderBytesMax));
        _stream = new OutStream(this, session, stream);
        stream.State = _stream;
        WriteOpen(_stream);
    }

    private void WriteOpen(OutStream stream)
    {
        ulong first;
        lock (_gate)
        {
            stream.Epoch = _epoch;
            first = _window.First;
            _firstOfStream = _everWritten + 1;
        }

        // Everything unsettled is sent again, the oldest first: only the peer knows which of it has arrived.
        _written = first - 1;
        var opening = new LaneOpening((byte)_lane, _link.Generation, _peerGeneration, _epoch, first, _limits.ControlWindow);
        stream.TryWrite(FrameCodec.WriteOpen(stackalloc byte[FrameCodec.OpenBytes], opening));
    }

    /// <summary>Writes the numbered messages that are not on the current stream yet.</summary>
    private void WriteUnwritten()
    {
        Span<byte> topic = stackalloc byte[FrameCodec.TopicBytesMax];
        Span<byte> skip = stackalloc byte[FrameCodec.SmallBytesMax];
        while (_stream is not null && TryGetUnwritten(out var sequence, out var send, out var message))
        {
            // A late acknowledgement from an earlier connection may settle the send now, and its payload may change while it is copied.
            // That is harmless: the peer has this number already and drops the message.
            var written = send is null
                ? _stream.TryWrite(FrameCodec.WriteSkip(skip, sequence))
                : WriteMessage(sequence, message.Id, Topics.Encode(message.Topic, topic), message.Payload.Span, message.IsRepeatable, message.Trace, message.IsBroadcast, message.Headers);
            if (!written)
            {
                return; // continues when the stream has room, or on the next stream
            }

            if (send is not null && sequence <= _everWritten)
            {
                _retransmitted++;
                _metrics.Retransmitted();
            }

            _written = sequence;
            _everWritten = Math.Max(_everWritten, sequence);
        }
    }

    private bool TryGetUnwritten(
        out ulong sequence,
        out PendingSend? send,
        out (Guid Id, string Topic, ReadOnlyMemory<byte> Payload, bool IsRepeatable, TraceContext Trace, bool IsBroadcast, byte[]? Headers) message)
    {
        lock (_gate)
        {
            // An acknowledgement from an earlier connection may have advanced the window.
            sequence = Math.Max(_written + 1, _window.First);
            send = _window[sequence];
            if (send?.Headers is not null && !_stream!.Session.TakesHeaders)
            {
                // It was numbered for the peer's former process, which it never reached, see PeerKnown. The next process runs an older version.
                _window.TryTakeOne(sequence, out _);
                Finish(send, SendResult.Rejected(FailureReason.HeadersUnsupported, send.Id));
                send = null;
            }

            message = send is null ? default : (send.Id, send.Topic, send.Payload, send.IsRepeatable, send.Trace, send.IsBroadcast, send.Headers);
            return sequence < _window.Next;
        }
    }

    [SkipLocalsInit]
    private bool WriteMessage(ulong sequence, Guid id, ReadOnlySpan<byte> topic, ReadOnlySpan<byte> payload, bool repeatable, in TraceContext trace, bool broadcast, ReadOnlySpan<byte> headers)
    {
        var session = _stream!.Session;
        Span<byte> buffer = stackalloc byte[FrameCodec.HeaderBytesMax + FrameCodec.BytesOfHeaders(headers)];
        var header = FrameCodec.WriteMessageHeader(buffer, sequence, id, topic, payload.Length, repeatable, session.Fit(trace), session.Fit(broadcast));
        return _stream.TryWrite(FrameCodec.AddHeaders(buffer, header.Length, headers), payload);
    }

    private void WriteWaiting()
    {
        Span<byte> topic = stackalloc byte[FrameCodec.TopicBytesMax];
        while (_session is not null && _waiting.First is { } send)
        {
            // Removed from the queue first: once written, the send may be settled and reused.
            var bytes = send.Bytes;
            lock (_gate)
            {
                if (!_window.HasRoom(bytes))
                {
                    return;
                }
            }

            _waiting.Remove(send);

            // There is still room: only writers use it, and they hold the same lock.
            TryWrite(send, Topics.Encode(send.Topic, topic));
        }
    }

    /// <summary>Puts a send into the waiting queue, or rejects it.</summary>
    /// <returns>Whether it waits.</returns>
    private bool TryWait(PendingSend send, bool noWait)
    {
        var fits = send.IsReserved && _waiting.Count < _limits.ControlWaiting && _waiting.Bytes + send.Bytes <= _limits.ControlWaitingBytes;
        if (_stopped || noWait || !fits)
        {
            var obstacle = _session is null && noWait ? FailureReason.NotConnected : FailureReason.QueueFull;
            Finish(send, SendResult.Rejected(_stopped ? FailureReason.Stopping : obstacle, send.Id));
            return false;
        }

        var bytes = _waiting.First?.Bytes ?? send.Bytes;
        _waiting.Add(send);
        lock (_gate)
        {
            // The window may have drained since it was found full, and nothing was waiting yet that the acknowledgements could have triggered.
            if (_session is not null && _window.HasRoom(bytes))
            {
                Pump();
            }
        }

        return true;
    }
}
