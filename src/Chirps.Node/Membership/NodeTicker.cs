using System.Diagnostics;
using Chirps.Node.Links;

namespace Chirps.Node;

/// <summary>
/// Checks the deadlines of waiting sends every 50 ms, and calls the node only as
/// often as its connections need it. Each wake-up costs an idle process processor time.
/// </summary>
internal sealed class NodeTicker : IAsyncDisposable
{
    /// <summary>The longest period. Not longer than the shortest stall, see <see cref="StallWatch"/>.</summary>
    public const int IdleSeconds = 1;

    private static readonly TimeSpan _busyPeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>The period while a connection may have stalled: short enough to replace it in time.</summary>
    private static readonly TimeSpan _slowPeriod = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan _idlePeriod = TimeSpan.FromSeconds(IdleSeconds);

    /// <summary>The shortest time between two calls of the node, whose work grows with the members.</summary>
    private static readonly TimeSpan _nodePeriodMin = TimeSpan.FromMilliseconds(250);

    private readonly PeerConnections _connections;
    private readonly Action _tick;
    private readonly Lock _gate = new();
    private readonly GuardedTimer _timer;
    private TimeSpan _period = _busyPeriod;
    private long _nodeCalledAt;
    private volatile bool _isSlow;

    /// <param name="connections">Determine the period.</param>
    /// <param name="tick">The periodic work of the node.</param>
    /// <param name="reportPoolDelay">Called when work has waited long for the thread pool.</param>
    public NodeTicker(PeerConnections connections, Action tick, Action<TimeSpan> reportPoolDelay)
    {
        (_connections, _tick) = (connections, tick);
        _timer = new GuardedTimer(Tick, connections.Log, connections.Settings.Thread!.Clock);
        Pool = new PoolProbe(Report, connections.Log);

        void Report(TimeSpan delay)
        {
            if (delay > _busyPeriod)
            {
                reportPoolDelay(delay);
            }
        }
    }

    /// <summary>The state of the thread pool. The ticks do not depend on it.</summary>
    public PoolProbe Pool { get; }

    public void Start() => SetPeriod(_busyPeriod);

    /// <summary>Switches to the short period, because a send cannot wait for the next tick. Any thread.</summary>
    public void SpeedUp()
    {
        if (!_isSlow)
        {
            return;
        }

        lock (_gate)
        {
            if (_isSlow)
            {
                _isSlow = false;
                SetPeriod(_busyPeriod);
            }
        }
    }

    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    private void Tick()
    {
        _connections.CheckSends();
        if (Stopwatch.GetElapsedTime(_nodeCalledAt) > _nodePeriodMin)
        {
            _nodeCalledAt = Stopwatch.GetTimestamp();
            Pool.Send();
            _tick();
        }

        AdaptPeriod();
    }

    private void AdaptPeriod()
    {
        lock (_gate)
        {
            // Set before the check, so that a concurrent send is either counted here or sees the flag.
            _isSlow = true;
            Interlocked.MemoryBarrier();
            var period = _connections switch
            {
                { IsSending: true } => _busyPeriod,
                { HasSilentLink: true } => _slowPeriod,
                _ => _idlePeriod,
            };
            _isSlow = period != _busyPeriod;
            if (period != _period)
            {
                SetPeriod(period);
            }
        }
    }

    private void SetPeriod(TimeSpan period)
    {
        _period = period;
        _timer.Change(period, period);
    }
}
