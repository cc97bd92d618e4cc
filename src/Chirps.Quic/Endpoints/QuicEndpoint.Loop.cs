using Chirps.Quic.Io;
using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <content>The endpoint's thread: receives, runs posted connections, handles timers, sleeps.</content>
internal sealed unsafe partial class QuicEndpoint
{
    /// <summary>Longest sleep, in nanoseconds. A caller whose timer may be that late does not wake the thread for it.</summary>
    private const ulong LongSleep = 250 * Clock.Millisecond;

    /// <summary>Longest sleep after a caller has sent stream data itself, in nanoseconds. It is shorter than the probe timeout that this arms, so that the next
    /// caller does not need to wake the thread for its timer.</summary>
    private const ulong ShortSleep = 20 * Clock.Millisecond;

    /// <summary>How late a timer may be before a caller wakes the thread for it, in nanoseconds.</summary>
    private const ulong TimerSlack = 200_000;

    /// <summary>See <see cref="Linger"/>.</summary>
    private const ulong LingerTime = 5_000;

    /// <summary>The same for the second endpoint of a port. It carries byte streams, whose answers pass through more code, such as an HTTP server.</summary>
    private const ulong SecondaryLingerTime = 15_000;

    private const int SpinScoreMax = 6;

    /// <summary>Packets to skip after spinning has failed repeatedly.</summary>
    private const int LingerPause = 64;

    private static readonly bool _canLinger = Environment.ProcessorCount > 1;

    private readonly EventDescriptor _wake = new();
    private readonly TimerHeap _timers = new();
    private ReceiveBatch _batch = null!;
    private QuicConnection? _posted;
    private ulong _sleepUntil; // when the sleeping thread wakes; 0 while it runs
    private bool _callersSend; // whether a caller has armed a timer for stream data since the last sleep began
    private bool _hasOnePacket; // whether the current batch has a single packet
    private volatile bool _stopping;
    private int _threadId;

    /// <summary>Whether the caller is the endpoint's thread, which alone calls the handler.</summary>
    internal bool IsEndpointThread => Environment.CurrentManagedThreadId == _threadId;

    /// <summary>Watches the writes of all other threads.</summary>
    internal BurstDetector Bursts { get; } = new();

    /// <summary>Makes the endpoint's thread run a connection soon. Any thread.</summary>
    internal void Post(QuicConnection connection)
    {
        Push(connection);
        if (!IsEndpointThread)
        {
            Interlocked.MemoryBarrier();
            if (Volatile.Read(ref _sleepUntil) != 0)
            {
                Wake();
            }
        }
    }

    /// <summary>Makes the endpoint's thread note an earlier timer, and wakes it only if it would miss the timer. Any thread.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="expiry">When the timer expires.</param>
    /// <param name="canBeLate">Whether the timer may be up to <see cref="LongSleep"/> late.</param>
    internal void PostTimer(QuicConnection connection, ulong expiry, bool canBeLate)
    {
        Push(connection);
        if (canBeLate)
        {
            return;
        }

        Volatile.Write(ref _callersSend, true);
        Interlocked.MemoryBarrier();
        var sleepUntil = Volatile.Read(ref _sleepUntil);
        if (sleepUntil != 0 && expiry + TimerSlack < sleepUntil)
        {
            Wake();
        }
    }

    /// <summary>Spins for a moment after a packet that arrived alone. Often another thread has an answer within microseconds, and this thread sends it sooner than one that must be woken.</summary>
    /// <param name="work">Changes from 0 when there is work.</param>
    /// <param name="spinScore">The recent success of spinning. After repeated failures it is rarely tried, because another thread may need the core.</param>
    internal void Linger(ref int work, ref int spinScore)
    {
        if (!_canLinger || !_hasOnePacket || !IsEndpointThread)
        {
            return;
        }

        if (spinScore < 0)
        {
            spinScore++;
            return;
        }

        for (var end = Clock.Now + (Ids.Side == 0 ? LingerTime : SecondaryLingerTime); Volatile.Read(ref work) == 0 && Clock.Now < end;)
        {
            Thread.SpinWait(4);
        }

        var afterMiss = spinScore > 0 ? spinScore - 1 : -LingerPause;
        spinScore = Volatile.Read(ref work) != 0 ? Math.Min(spinScore + 1, SpinScoreMax) : afterMiss;
    }

    private void Push(QuicConnection connection)
    {
        if (!connection.TryMarkPosted())
        {
            return;
        }

        QuicConnection? first;
        do
        {
            first = Volatile.Read(ref _posted);
            connection.NextPosted = first;
        }
        while (Interlocked.CompareExchange(ref _posted, connection, first) != first);
    }

    private void Wake()
    {
        Volatile.Write(ref _sleepUntil, 0); // one signal is enough
        _wake.Signal();
    }

    private void RunThread()
    {
        _threadId = Environment.CurrentManagedThreadId;
        _ = Libc.ProcessControl(Libc.SetTimerSlack, 1, 0, 0, 0); // pacing needs shorter sleeps than the default slack of 50 µs allows
        _batch = new ReceiveBatch(Socket);
        try
        {
            while (!_stopping)
            {
                RunIteration();
            }
        }
        catch (Exception e)
        {
            _stopping = true;
            LogCrashed(_logger, e);
        }

        try
        {
            ShutDown();
        }
        catch (Exception e)
        {
            LogCrashed(_logger, e);
        }
    }

    private void RunIteration()
    {
        var received = ReceivePackets();
        ReceiveHandedOver();
        RunPosted();
        RunTimers();
        // After a full batch the socket may hold more.
        if (received != ReceiveBatch.Capacity && Volatile.Read(ref _posted) == null)
        {
            Sleep();
        }
    }

    private void RunPosted()
    {
        var connection = Interlocked.Exchange(ref _posted, null);
        while (connection != null)
        {
            var next = connection.NextPosted;
            connection.NextPosted = null;
            connection.ClearPosted();
            connection.RunPosted();
            UpdateTimer(connection);
            connection = next;
        }
    }

    private void RunTimers()
    {
        var now = Clock.Now;
        while (_timers.Next <= now)
        {
            var connection = _timers.First;
            connection.HandleTimer(now);
            UpdateTimer(connection);
            if (connection.TimerKey <= now)
            {
                _timers.Set(connection, now + 1); // due again at once: lets other connections run first
            }
        }
    }

    private void UpdateTimer(QuicConnection connection)
    {
        ulong expiry;
        do
        {
            expiry = connection.Expiry;
            _timers.Set(connection, expiry);
            Interlocked.MemoryBarrier();
        }
        while (connection.Expiry < expiry); // a caller changed it while it still saw the old key
    }

    private void Sleep()
    {
        var now = Clock.Now;
        var until = Math.Min(_timers.Next, now + (Volatile.Read(ref _callersSend) ? ShortSleep : LongSleep));
        Volatile.Write(ref _callersSend, false);
        if (until <= now)
        {
            return;
        }

        // Publishes that the thread sleeps, then looks for work. Callers do it in reverse order: they add
        // work, then read _sleepUntil. So at least one side sees the other, and no work is missed.
        Volatile.Write(ref _sleepUntil, until);
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _posted) == null && !_stopping)
        {
            var descriptors = stackalloc PollDescriptor[2];
            descriptors[0] = new PollDescriptor { Descriptor = Socket.Descriptor, Events = Libc.PollIn };
            descriptors[1] = new PollDescriptor { Descriptor = _wake.Descriptor, Events = Libc.PollIn };
            TimeSpec timeout;
            timeout.Seconds = (long)((until - now) / Clock.Second);
            timeout.Nanoseconds = (long)((until - now) % Clock.Second);
            _ = Libc.Poll(descriptors, 2, &timeout, null);
            if ((descriptors[1].Returned & Libc.PollIn) != 0)
            {
                _wake.Clear();
            }
        }

        Volatile.Write(ref _sleepUntil, 0);
    }
}
