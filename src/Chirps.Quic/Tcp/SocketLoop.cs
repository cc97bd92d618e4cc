using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Chirps.Quic.Tcp;

/// <summary>A socket that a <see cref="SocketLoop"/> watches. All members are used on the loop's thread.</summary>
internal interface IWatched
{
    /// <summary>Whether to call <see cref="BecameReadable"/> when there is something to read.</summary>
    bool WantsRead { get; }

    /// <summary>Whether to call <see cref="BecameWritable"/> when the system accepts bytes, or when a connection attempt has succeeded or failed.</summary>
    bool WantsWrite { get; }

    void BecameReadable();

    void BecameWritable();
}

/// <summary>Work for the thread of a <see cref="SocketLoop"/>.</summary>
internal interface ILoopWork
{
    void Run();
}

/// <summary>The thread of a TCP endpoint. It waits for all sockets, and runs the work of their connections.</summary>
/// <remarks>
/// Nothing here uses the thread pool, because a program that blocks the pool would otherwise get its node declared dead. That includes <c>SslStream</c>, as long as everything it awaits is
/// completed on this thread. The thread has no synchronization context: continuations that ignore the context would then run on the pool.
/// </remarks>
internal sealed class SocketLoop : IDisposable
{
    private const int WorkMax = 256; // then sockets have their turn, even if more work waits

    private static readonly TimeSpan _idleWait = TimeSpan.FromSeconds(10);

    private readonly ConcurrentQueue<ILoopWork> _work = new();
    private readonly PriorityQueue<Action, long> _later = new(); // by the time they are due
    private readonly Dictionary<Socket, IWatched> _watched = [];
    private readonly List<Socket> _readable = [];
    private readonly List<Socket> _writable = [];
    private readonly List<Socket> _failed = [];
    private readonly Socket _alarm; // sends to itself, because only a socket can wake a thread that waits for sockets
    private readonly TimeSpan _period;
    private readonly Action _tick;
    private readonly Func<bool> _needsTicks;
    private readonly Action<Exception> _crashed;
    private readonly Thread _thread;
    private int _asleep;
    private volatile bool _stopped;

    /// <param name="name">The name of the thread.</param>
    /// <param name="period">Time between two calls of <paramref name="tick"/>.</param>
    /// <param name="tick">Called regularly, to check timeouts.</param>
    /// <param name="needsTicks">Whether there is anything to check. When that becomes true, work must be posted.</param>
    /// <param name="crashed">Called with an unhandled exception.</param>
    public SocketLoop(string name, TimeSpan period, Action tick, Func<bool> needsTicks, Action<Exception> crashed)
    {
        _period = period;
        _tick = tick;
        _needsTicks = needsTicks;
        _crashed = crashed;
        var loopback = Socket.OSSupportsIPv4 ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        _alarm = new Socket(loopback.AddressFamily, SocketType.Dgram, ProtocolType.Udp) { Blocking = false };
        try
        {
            _alarm.Bind(new IPEndPoint(loopback, 0));
            _alarm.Connect(_alarm.LocalEndPoint!);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            // Callers would take that error for one of the listen port.
            _alarm.Dispose();
            throw new IOException($"The system has no free ephemeral UDP port on {loopback}, which a node needs besides its listen port.", e);
        }

        _thread = new Thread(RunThread) { IsBackground = true, Name = $"chirps-{name}" };
    }

    /// <summary>Whether the caller is on the loop's thread.</summary>
    public bool IsCurrent => Thread.CurrentThread == _thread;

    public void Start() => _thread.Start();

    /// <summary>Runs work on the loop's thread. After the end of the loop it is dropped. Any thread.</summary>
    public void Post(ILoopWork work)
    {
        _work.Enqueue(work);

        // The work is added before the flag is read; the thread does it in reverse order. So at least one of them sees the other.
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _asleep) != 0 && Interlocked.Exchange(ref _asleep, 0) != 0)
        {
            try
            {
                _alarm.Send([0], SocketFlags.None, out _); // if its buffer is full, the thread is awake
            }
            catch (ObjectDisposedException)
            {
                // The thread woke for another reason since the flag was read, and has ended.
            }
        }
    }

    /// <inheritdoc cref="Post(ILoopWork)"/>
    public void Post(Action work) => Post(new Once(work));

    /// <summary>Runs work on the loop's thread after a delay. Any thread.</summary>
    public void Post(TimeSpan delay, Action work)
    {
        var due = Stopwatch.GetTimestamp() + (long)(delay.TotalSeconds * Stopwatch.Frequency);
        Post(() => _later.Enqueue(work, due));
    }

    /// <summary>Completes on the loop's thread after a delay.</summary>
    public Task DelayAsync(TimeSpan delay)
    {
        var over = new TaskCompletionSource(); // continuations run where it is completed
        Post(delay, over.SetResult);
        return over.Task;
    }

    /// <summary>Continues on the loop's thread when awaited.</summary>
    public ReturnAwaitable ReturnAsync() => new(this);

    /// <summary>Starts to watch a socket. On the loop's thread.</summary>
    public void Watch(Socket socket, IWatched watched) => _watched.Add(socket, watched);

    /// <summary>Stops watching a socket, before it is disposed. On the loop's thread.</summary>
    public void Forget(Socket socket) => _watched.Remove(socket);

    /// <summary>Ends the thread after the current round of work. On the loop's thread.</summary>
    public void Stop() => _stopped = true;

    /// <returns><see langword="false"/> when the thread did not end in time.</returns>
    public bool Join(TimeSpan timeout) => _thread.Join(timeout);

    /// <summary>Called by the thread when it ends.</summary>
    public void Dispose() => _alarm.Dispose();

    private void RunThread()
    {
        var ticked = Stopwatch.GetTimestamp();
        while (!_stopped)
        {
            for (var count = 0; count < WorkMax && _work.TryDequeue(out var work); count++)
            {
                Guard(static work => work.Run(), work);
            }

            var now = Stopwatch.GetTimestamp();
            var left = _needsTicks() ? _period - Stopwatch.GetElapsedTime(ticked, now) : _idleWait;
            if (_later.TryPeek(out var next, out var due))
            {
                if (due <= now)
                {
                    _later.Dequeue();
                    Guard(next);
                    continue;
                }

                var wait = Stopwatch.GetElapsedTime(now, due);
                if (wait < left)
                {
                    left = wait;
                }
            }

            if (left <= TimeSpan.Zero)
            {
                ticked = now;
                Guard(_tick);
                continue;
            }

            try
            {
                // Rounded up: the system truncates to milliseconds, and the loop would spin for the rest.
                Wait(TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds)));
            }
            catch (Exception e)
            {
                // Posted work and timeouts continue, so the endpoint can still close its connections and stop.
                _crashed(e);
                Thread.Sleep(left < _period ? left : _period);
                continue;
            }

            foreach (var socket in _readable)
            {
                // An earlier call may have ended this socket's connection.
                if (_watched.TryGetValue(socket, out var watched))
                {
                    Guard(static watched => watched.BecameReadable(), watched);
                }
            }

            foreach (var socket in _writable)
            {
                if (_watched.TryGetValue(socket, out var watched) && watched.WantsWrite)
                {
                    Guard(static watched => watched.BecameWritable(), watched);
                }
            }
        }

        Dispose();
    }

    /// <summary>Waits for sockets, and leaves the ready ones in the lists.</summary>
    private void Wait(TimeSpan timeout)
    {
        _readable.Clear();
        _writable.Clear();
        _failed.Clear();
        _readable.Add(_alarm);
        foreach (var (socket, watched) in _watched)
        {
            if (watched.WantsRead)
            {
                _readable.Add(socket);
            }

            if (watched.WantsWrite)
            {
                _writable.Add(socket);
                _failed.Add(socket); // Windows reports a failed connection attempt only here
            }
        }

        Volatile.Write(ref _asleep, 1);
        Interlocked.MemoryBarrier();
        Socket.Select(_readable, _writable, _failed, _work.IsEmpty && !_stopped ? timeout : TimeSpan.Zero);
        Volatile.Write(ref _asleep, 0);
        _writable.AddRange(_failed);
        if (_readable.Remove(_alarm))
        {
            Span<byte> bytes = stackalloc byte[16];
            while (_alarm.Receive(bytes, SocketFlags.None, out _) > 0)
            {
            }
        }
    }

    private void Guard(Action work) => Guard(static work => work(), work);

    /// <summary>Takes a state, because allocating a delegate outside of the guard would end the process on a full heap.</summary>
    private void Guard<TState>(Action<TState> work, TState state)
    {
        try
        {
            work(state);
        }
        catch (Exception e)
        {
            _crashed(e);
        }
    }

    private sealed class Once(Action work) : ILoopWork
    {
        public void Run() => work();
    }

    /// <summary>The result of <see cref="ReturnAsync"/>.</summary>
    internal readonly struct ReturnAwaitable(SocketLoop loop) : INotifyCompletion
    {
        public bool IsCompleted => loop.IsCurrent;

        public ReturnAwaitable GetAwaiter() => this;

        public void OnCompleted(Action continuation) => loop.Post(continuation);

        public void GetResult()
        {
        }
    }
}
