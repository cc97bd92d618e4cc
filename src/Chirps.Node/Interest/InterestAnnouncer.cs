using System.Buffers;
using System.Diagnostics;
using Chirps.Engine.Interest;
using Chirps.Engine.Messaging;
using Chirps.Node.Links;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Interest;

/// <summary>Tells the connected peers which topics this node wants, and waits for their acknowledgments. Thread-safe.</summary>
internal sealed class InterestAnnouncer : IGuardedWork, IDisposable
{
    /// <summary>The longest wait for the members.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(5);

    /// <summary>The pause between two updates that no caller waits for. The changes within it share one packet for each peer.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(10);

    /// <summary>How often the membership is checked while callers wait. Connections and acknowledgments cause a run themselves.</summary>
    private static readonly TimeSpan _membersCheckPeriod = TimeSpan.FromMilliseconds(100);

    private static readonly Task<bool> _stopped = Task.FromResult(false);

    private readonly MeshNode _node;
    private readonly MeshMetrics _metrics;
    private readonly WorkThread _thread;
    private readonly GuardedTimer _timer;

    // Guards the log and the waiters. The streams belong to the node's thread, and the transport's thread takes no lock for an acknowledgment.
    private readonly Lock _gate = new();

    private readonly InterestLog _log = new(InterestLimits.Default);
    private readonly List<Waiter> _waiters = [];
    private int _queued; // 1 while a run is queued and has not started
    private volatile bool _isTimerSet;
    private volatile bool _hasWaiters;
    private bool _isDisposed;

    public InterestAnnouncer(MeshNode node, MeshMetrics metrics, WorkThread thread)
    {
        (_node, _metrics, _thread) = (node, metrics, thread);
        _timer = new GuardedTimer(Run, node.Log, thread.Clock);
    }

    /// <summary>The number of different topics and patterns that this node wants.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _log.Count;
            }
        }
    }

    /// <summary>Grows with each change of what this node wants.</summary>
    public ulong Version
    {
        get
        {
            lock (_gate)
            {
                return _log.Version;
            }
        }
    }

    /// <summary>Announces a topic or a pattern, until the result is disposed.</summary>
    public Announcement Announce(InterestKey key)
    {
        ulong version;
        lock (_gate)
        {
            _log.Add(key);
            version = _log.Version;
        }

        Wake();
        return new Announcement(this, key, version);
    }

    /// <summary>Ends an announcement.</summary>
    public void Withdraw(InterestKey key)
    {
        lock (_gate)
        {
            _log.Remove(key);
        }

        Wake();
    }

    /// <summary>Waits until every present member has acknowledged a version, or sends this node all messages anyway.</summary>
    /// <returns><see langword="false"/> if that has not happened in time, or the node has stopped.</returns>
    public Task<bool> WaitAsync(ulong version)
    {
        var waiter = new Waiter(version);
        lock (_gate)
        {
            if (_isDisposed)
            {
                return _stopped;
            }

            _waiters.Add(waiter);
            _hasWaiters = true;
        }

        Wake();
        return waiter.Task;
    }

    /// <summary>Schedules a run after a change, a new connection or an acknowledgment. Never blocks.</summary>
    public void Wake()
    {
        // A run clears the flag and then looks for work; callers add work and then read the flag. So one of them sees the other.
        Interlocked.MemoryBarrier();
        if ((_hasWaiters || !_isTimerSet) && Interlocked.Exchange(ref _queued, 1) == 0)
        {
            _thread.Post(this);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _timer.Dispose();
            _waiters.ForEach(static waiter => waiter.SetResult(false));
            _waiters.Clear();
        }
    }

    ILogger IGuardedWork.Log => _node.Log;

    void IGuardedWork.Run() => Run();

    private void Run()
    {
        _isTimerSet = false;
        Interlocked.Exchange(ref _queued, 0);
        var hasWritten = false;
        var frames = new ArrayBufferWriter<byte>();
        foreach (var link in _node.Connections.Links)
        {
            hasWritten |= Update(link, frames);
        }

        var confirmed = _hasWaiters ? ConfirmedVersion() : 0;
        lock (_gate)
        {
            _waiters.RemoveAll(waiter => waiter.TrySettle(confirmed));
            _hasWaiters = _waiters.Count > 0;

            // While callers wait, the timer also notices changes of the membership.
            if ((hasWritten || _hasWaiters) && !_isDisposed)
            {
                _isTimerSet = hasWritten;
                _timer.Change(hasWritten || !_node.Joined.IsCompleted ? _pause : _membersCheckPeriod, Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>Sends a peer the update that is due, if any.</summary>
    private bool Update(PeerLink link, ArrayBufferWriter<byte> frames)
    {
        if (link.Session is not { IsConfirmed: true, IsPeerKnown: true } session || !TakesInterest(session))
        {
            return false;
        }

        var stream = session.InterestStream ??= new InterestStream(session, Wake);
        if (!stream.IsIdle)
        {
            return false;
        }

        frames.ResetWrittenCount();
        InterestUpdate update;
        lock (_gate)
        {
            update = stream.Prepare(_log, frames);
        }

        if (update == InterestUpdate.None)
        {
            return false;
        }

        stream.Send(frames.WrittenSpan);
        _metrics.InterestSent(update == InterestUpdate.Snapshot);
        return true;
    }

    /// <summary>Returns the latest version that no present member lacks. Dials those without a connection, which may hold one that they have not found broken yet.</summary>
    private ulong ConfirmedVersion()
    {
        // Read first: until then, the membership is incomplete.
        var confirmed = _node.Joined.IsCompletedSuccessfully ? ulong.MaxValue : 0;
        var view = _node.Membership;
        foreach (var member in view.Members)
        {
            if (!member.IsPresent || member.Id == view.Self.Id)
            {
                continue;
            }

            var link = _node.Connections.Link(member.Id);
            var session = link.Session;
            if (session is null)
            {
                link.Dial();
            }

            if (session is not { IsPeerKnown: true } || TakesInterest(session))
            {
                confirmed = Math.Min(confirmed, link.AnnouncedVersion);
            }
        }

        return confirmed;
    }

    private static bool TakesInterest(PeerSession session) => (session.PeerFeatures & PeerFeatures.Interest) != 0;

    private sealed class Waiter(ulong version) : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        private readonly long _started = Stopwatch.GetTimestamp();

        public bool TrySettle(ulong confirmed)
            => (confirmed >= version || Stopwatch.GetElapsedTime(_started) > _timeout) && TrySetResult(confirmed >= version);
    }
}
