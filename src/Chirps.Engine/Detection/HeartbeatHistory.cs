using Chirps.Engine.Time;

namespace Chirps.Engine.Detection;

/// <summary>The arrival times of fresh heartbeats of one process, by any path.</summary>
/// <remarks>
/// chitchat's model: the mean of about the last hundred intervals, with a prior that weighs as much as five. A heartbeat that is not newer than the last does
/// not count. An interval does not enter the mean if it is far too long (the member was away) or far too short (a burst after a pause).
/// </remarks>
internal sealed class HeartbeatHistory
{
    private const int Window = 100;
    private const int PriorWeight = 5;

    // An interval counts if it is between a twentieth of the expected one and twenty times as long.
    private const double ShortestShare = 0.05;
    private const double LongestShare = 20;

    // How far a heartbeat can have advanced since the member itself was last heard: its period may be shorter, and datagrams can overtake each other.
    private const int PeriodsPerPeriod = 4;
    private const int PeriodsAhead = 32;

    private double _sum;
    private int _count;
    private uint _heartbeat;
    private MeshInstant? _last;
    private (uint Heartbeat, MeshInstant At)? _own; // the newest heartbeat received from the member itself

    /// <summary>The newest heartbeat.</summary>
    public uint Heartbeat => _heartbeat;

    /// <summary>Records a heartbeat relayed by another member, unless the member cannot have advanced that far. Otherwise one wrong number would hide all later heartbeats.</summary>
    /// <inheritdoc cref="Record" />
    public void RecordRelayed(MeshInstant now, uint heartbeat, TimeSpan expected, TimeSpan period, bool counts)
    {
        if (_own is not { } own || heartbeat - (double)own.Heartbeat <= PeriodsAhead + ((now - own.At) / period * PeriodsPerPeriod))
        {
            Record(now, heartbeat, expected, counts);
        }
    }

    /// <summary>Records a heartbeat received from the member itself.</summary>
    /// <inheritdoc cref="Record" />
    public void RecordOwn(MeshInstant now, uint heartbeat, TimeSpan expected, bool counts)
    {
        if (_own is not { } own || own.Heartbeat <= heartbeat)
        {
            _own = (heartbeat, now);
        }

        if (_heartbeat > heartbeat + (long)PeriodsAhead)
        {
            // A relayed number that was too high was accepted before the member itself was heard.
            _heartbeat = 0;
        }

        Record(now, heartbeat, expected, counts);
    }

    /// <summary>Records a heartbeat.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="heartbeat">The heartbeat: the sender's count of its periods.</param>
    /// <param name="expected">The expected interval, by which outliers are recognized.</param>
    /// <param name="counts">Whether the interval may enter the mean; not when the member was considered gone.</param>
    private void Record(MeshInstant now, uint heartbeat, TimeSpan expected, bool counts)
    {
        // The same heartbeat arrives again in later datagrams and from other members. Only its first arrival is a sign of life.
        if (_last is not null && heartbeat <= _heartbeat)
        {
            return;
        }

        if (_last is { } before && counts && now - before >= expected * ShortestShare && now - before <= expected * LongestShare)
        {
            Add((now - before).TotalSeconds);
        }

        _heartbeat = heartbeat;
        _last = now;
    }

    /// <summary>Counts another sign of life, such as a refutation, as an arrival.</summary>
    public void MarkAlive(MeshInstant now) => _last = now;

    /// <summary>Excludes a time during which this process did not run.</summary>
    public void SkipPause(TimeSpan gap) => _last += gap;

    /// <summary>Clears the history, for another process of the member.</summary>
    public void Clear()
    {
        _sum = 0;
        _count = 0;
        _heartbeat = 0;
        _last = null;
        _own = null;
    }

    /// <summary>Returns the time since the last arrival, less the acceptable pause, in units of the mean interval; zero before the first arrival.</summary>
    /// <remarks>This is chitchat's ratio; the phi of an exponential model is this value divided by ln 10.</remarks>
    public double Phi(MeshInstant now, TimeSpan expected, TimeSpan pause)
    {
        var mean = (_sum + (PriorWeight * expected.TotalSeconds)) / (_count + PriorWeight);
        return _last is { } last && now - last > pause ? (now - last - pause).TotalSeconds / mean : 0;
    }

    private void Add(double seconds)
    {
        // A full window drops one mean interval for each new one, which stores one number instead of a hundred for each pair of members.
        if (_count == Window)
        {
            _sum -= _sum / Window;
        }
        else
        {
            _count++;
        }

        _sum += seconds;
    }
}
