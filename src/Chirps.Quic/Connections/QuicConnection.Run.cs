using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <content>The combining lock, and the work of its holder.</content>
internal sealed unsafe partial class QuicConnection
{
    /// <summary>How long an acknowledgement may wait for data to travel with, in nanoseconds.</summary>
    /// <remarks>ngtcp2 waits for an eighth of the round trip, which is almost nothing within a machine or a rack: each
    /// message and answer would cause a separate acknowledgement that wakes the other side.
    /// The wait must be short, because the same timer also detects lost packets.</remarks>
    private const ulong AckDelayMax = 2 * Clock.Millisecond;

    /// <summary>
    /// A turn that moves more bytes than this, either way, is bulk. For <see cref="BulkWindow"/> after it nothing
    /// is delayed, because acknowledgements and pacing determine its speed.
    /// </summary>
    private const long BulkBytes = 1000;

    private const ulong BulkWindow = Clock.Millisecond;

    /// <summary>Received packets that are acknowledged at once. The usual two (RFC 9000 section 13.2.2) would add a third more packets to a bulk transfer.</summary>
    private const int UnansweredMax = 10;

    private readonly Lock _gate = new();
    private readonly Lock _statisticsLock = new();

    // A copy for GetStatistics, which must not wait for the gate. Refreshed at most once a millisecond, while there is work.
    private NgConnectionInfo _info;
    private ulong _infoTime;

    // Shared between threads without the gate:
    //   _work      1 when there is work; set by any thread, cleared by the holder of the gate before it looks for the work
    //   _posted    1 while the connection is in the endpoint's list, so that it is added only once
    //   _expiry    when ngtcp2's timer expires; written by the holder of the gate
    //   _timerKey  the expiry that the endpoint's heap holds; written by the endpoint's thread
    private int _work;
    private int _posted;
    private int _woken; // 1 when the handler must be called, see Wake
    private ulong _lastSignal;
    private ulong _lastTime; // the latest time passed to ngtcp2, see Advance
    private ulong _expiry = ulong.MaxValue;
    private ulong _timerKey = ulong.MaxValue;
    private long _packetsAnswered; // _packetsReceived when packets were last written
    private ulong _answeredAt; // when packets were last written
    private int _spinScore; // see QuicEndpoint.Linger
    private long _movedBytes; // bytes sent and received at the last RecordVolume
    private bool _hasReceivedData; // stream data or a datagram, since the last turn
    private QuicStream? _delayed; // its bytes leave with the next packet, see MarkDirtyDelayed
    private ulong _lastBulk;
    private bool _hasSentDatagram; // in the current turn
    private bool _hasSentData; // stream data, in the current turn
    private int _failure; // an error from ngtcp2 for the endpoint's thread to handle, because that calls the handler

    /// <summary>Link of the endpoint's list of posted connections.</summary>
    internal QuicConnection? NextPosted { get; set; }

    /// <summary>Whether the current receive batch has packets of this connection, so that it runs without being posted. Endpoint's thread only.</summary>
    internal bool InBatch { get; set; }

    /// <summary>When the connection's timer expires, in nanoseconds of <see cref="Clock.Now"/>.</summary>
    internal ulong Expiry => Volatile.Read(ref _expiry);

    /// <summary>The time under which <see cref="TimerHeap"/> holds the connection.</summary>
    internal ulong TimerKey
    {
        get => Volatile.Read(ref _timerKey);
        set => Volatile.Write(ref _timerKey, value);
    }

    internal int TimerIndex { get; set; } = -1;

    internal bool TryMarkPosted() => Interlocked.Exchange(ref _posted, 1) == 0;

    internal void ClearPosted() => Interlocked.Exchange(ref _posted, 0);

    public void Wake()
    {
        Volatile.Write(ref _woken, 1);
        _endpoint.Post(this);
    }

    /// <summary>Runs a connection that was posted. Endpoint's thread only.</summary>
    internal void RunPosted()
    {
        if (Interlocked.Exchange(ref _woken, 0) != 0)
        {
            EndBatch();
            return;
        }

        Pump();
    }

    /// <summary>Marks that there is work, and does it at once if that is cheap. Never blocks.</summary>
    internal void Signal()
    {
        Volatile.Write(ref _work, 1);
        if (_endpoint.IsEndpointThread)
        {
            if (!InBatch)
            {
                _endpoint.Post(this);
            }

            return;
        }

        // In a burst, on this connection or on several, the endpoint's thread sends, which batches. Otherwise the caller sends, which saves a thread switch.
        var now = Clock.Now;
        var isBurst = _endpoint.Bursts.Add(now);
        var previous = Volatile.Read(ref _lastSignal);
        Volatile.Write(ref _lastSignal, now);
        if (_phase != ConnectionPhase.Open || isBurst || now - previous < BurstDetector.Gap)
        {
            _endpoint.Post(this);
            return;
        }

        Pump();
        _endpoint.Bursts.Sent(Clock.Now);
    }

    /// <summary>Does the pending work, unless another thread holds the gate; that thread checks the flag again after releasing it.</summary>
    /// <remarks>
    /// ngtcp2 is not thread-safe, and a blocking lock would make each sender wait for all others. So no sender blocks: a thread that finds the gate taken leaves the flag set, and the holder checks
    /// the flag again after releasing the gate. The barrier orders setting the flag before trying the gate. Without it both threads could miss the work, which would then wait for the next packet.
    /// </remarks>
    internal void Pump()
    {
        Interlocked.MemoryBarrier();
        while (Volatile.Read(ref _work) != 0 && _phase != ConnectionPhase.Dead && _gate.TryEnter())
        {
            RunResult result;
            try
            {
                result = Run();
            }
            finally
            {
                _gate.Exit();
            }

            if (result == RunResult.HandOver)
            {
                Volatile.Write(ref _work, 1);
                _endpoint.Post(this);
                return;
            }
        }
    }

    /// <summary>One turn under the gate: at most one send quantum.</summary>
    private RunResult Run()
    {
        RunResult result;
        (_hasSentDatagram, _hasSentData) = (false, false);
        do
        {
            // Cleared first, so that work added during this turn causes another one.
            Interlocked.Exchange(ref _work, 0);
            if (_phase >= ConnectionPhase.Closing)
            {
                return RunResult.Idle;
            }

            var now = Advance(Clock.Now);
            if (_failure != 0 || _closeRequest != null || _closedStreams != null)
            {
                if (!_endpoint.IsEndpointThread)
                {
                    return RunResult.HandOver; // callbacks follow, and only the endpoint's thread may make them
                }

                ReportClosedStreams();
                if (_failure != 0)
                {
                    Fail(_failure, now);
                    return RunResult.Idle;
                }

                if (_closeRequest is { } request)
                {
                    CloseByRequest(request, now);
                    return RunResult.Idle;
                }
            }

            if (_tlsEnded && _phase == ConnectionPhase.Open)
            {
                FreeSession();
            }

            OpenWaiting();
            DrainDirty();
            RecordVolume(now);
            if (_hasReceivedData && MayOweAnswer(now) && (_delayed is null || CanWait))
            {
                // Transmit would acknowledge the packets at once. The acknowledgement can wait for data instead: its timer is running.
                result = RunResult.Idle;
                if (CanWait)
                {
                    _endpoint.Linger(ref _work, ref _spinScore);
                }
            }
            else
            {
                if (_delayed is { } delayed)
                {
                    _delayed = null;
                    Refresh(delayed);
                }

                result = Transmit(now);
                (_packetsAnswered, _answeredAt) = (_packetsReceived, now);
            }

            if (_hasReceivedData || _hasSentData || _hasSentDatagram)
            {
                _lastUse = now;
            }

            _hasReceivedData = false;
            RecordVolume(now);
            PublishInfo(now);
        }
        while (result == RunResult.Idle && Volatile.Read(ref _work) != 0);

        SetExpiry(NextExpiry());
        return result;
    }

    /// <summary>Whether the acknowledgement of received packets may wait. For bulk it is sent eight times per round trip, as ngtcp2 does by default.</summary>
    private bool MayOweAnswer(ulong now)
        => _handshakeDone && !HasWaiting && _packetsReceived - _packetsAnswered < UnansweredMax && (CanWait || now - _answeredAt < _info.SmoothedRtt / 8);

    private void RecordVolume(ulong now)
    {
        var moved = _bytesSent + _bytesReceived;
        if (moved - _movedBytes > BulkBytes)
        {
            _lastBulk = now;
        }

        _movedBytes = moved;
    }

    /// <summary>Whether only small messages flow, and none is waiting to be sent.</summary>
    private bool CanWait => _handshakeDone && !HasWaiting && _lastTime - _lastBulk > BulkWindow;

    /// <summary>Returns a time that never decreases. ngtcp2 aborts the process when time runs backwards on a connection, so call this under the gate.</summary>
    private ulong Advance(ulong now) => _lastTime = Math.Max(_lastTime, now);

    private void SetExpiry(ulong expiry)
    {
        Volatile.Write(ref _expiry, expiry);
        if (!_endpoint.IsEndpointThread)
        {
            Interlocked.MemoryBarrier();
            // The endpoint's thread writes the key and then reads the expiry; this thread does it in reverse
            // order. So at least one of them sees that the timer expires before the time in the heap.
            if (expiry < TimerKey)
            {
                // Datagrams are not retransmitted. For them, the timer only monitors the path.
                _endpoint.PostTimer(this, expiry, canBeLate: _hasSentDatagram && !_hasSentData && !HasWaiting);
            }
        }
    }

    private void PublishInfo(ulong now)
    {
        var suspicious = _timerRanOut || _unacknowledgedSince != 0;
        if (now - _infoTime < Clock.Millisecond && !suspicious)
        {
            return;
        }

        _infoTime = now;
        var info = CopyInfo();
        if (suspicious)
        {
            WatchProgress(now, info);
        }
    }

    private NgConnectionInfo CopyInfo()
    {
        NgConnectionInfo info;
        Ngtcp2.GetConnectionInfo(_native, Ngtcp2.ConnectionInfoVersion, &info);
        lock (_statisticsLock)
        {
            _info = info;
        }

        return info;
    }

    /// <summary>Refreshes the copy if the connection is idle, when no turn may do so for a long time.</summary>
    private void RefreshInfo()
    {
        if (_gate.IsHeldByCurrentThread || !_gate.TryEnter())
        {
            return;
        }

        try
        {
            if (_native != null)
            {
                CopyInfo();
            }
        }
        finally
        {
            _gate.Exit();
        }

        // Threads that added work meanwhile found the gate taken.
        Pump();
    }
}
