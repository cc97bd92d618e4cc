using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>Measures how late answers currently are. When processors are overloaded, all members answer late, and silence is not evidence of a failure until that time has passed.</summary>
/// <remarks>
/// Without it, an overloaded cluster makes itself worse: late answers lead to accusations, accusations to more datagrams and connections, and these to
/// later answers. Crashes and packet loss do not delay the answers of other members, so they leave it at zero.
/// </remarks>
/// <param name="usual">Answers within this time are on time.</param>
internal sealed class AckLatency(TimeSpan usual)
{
    private const int PingsKept = 512;

    /// <summary>Longer delays are pauses, which say nothing about the next answer. Without a limit, a machine that slept for an hour would probe once an hour.</summary>
    private static readonly TimeSpan _answerDelayMax = TimeSpan.FromSeconds(10);

    /// <summary>The same for a delay of this process.</summary>
    private static readonly TimeSpan _ownDelayMax = TimeSpan.FromSeconds(2);

    /// <summary>While answers are on time, the lateness halves at least this fast. Counting answers is not enough, because it makes them rare.</summary>
    private static readonly TimeSpan _halfLife = TimeSpan.FromSeconds(3);

    private readonly (uint Number, MeshInstant At)[] _pings = new (uint, MeshInstant)[PingsKept];
    private ulong _lastLate; // the hash of the last member that answered late
    private MeshInstant _lastAnswer;

    /// <summary>How late answers are; zero while they are on time.</summary>
    public TimeSpan Lateness { get; private set; }

    /// <summary>When an answer was last late.</summary>
    public MeshInstant? LastLateAt { get; private set; }

    /// <summary>The factor by which to stretch the intervals between requests.</summary>
    public double Factor => 1 + (Lateness / usual);

    /// <summary>Records a ping. A repeated ping keeps the time of the first.</summary>
    public void Sent(uint number, MeshInstant now)
    {
        ref var ping = ref _pings[number % PingsKept];
        if (ping.Number != number)
        {
            ping = (number, now);
        }
    }

    /// <summary>Records an answer, however late.</summary>
    /// <param name="number">The number of the ping.</param>
    /// <param name="now">The current instant.</param>
    /// <param name="sender">The hash of the name that answered.</param>
    public void Answered(uint number, MeshInstant now, ulong sender)
    {
        ref var ping = ref _pings[number % PingsKept];
        if (ping.Number != number || ping.At == default)
        {
            return;
        }

        var taken = Shorter(now - ping.At, _answerDelayMax);
        var decay = Math.Min(0.875, Math.Pow(0.5, (now - _lastAnswer) / _halfLife));
        (ping.At, _lastAnswer) = (default, now);
        if (taken <= usual)
        {
            Lateness = Lateness > usual / 4 ? Lateness * decay : TimeSpan.Zero;
        }
        else if (sender != _lastLate)
        {
            // A single member that is late repeatedly is slow itself. Only a second one counts.
            var isAlone = _lastLate == 0;
            (_lastLate, LastLateAt) = (sender, now);
            if (!isAlone && taken > Lateness)
            {
                Lateness += (taken - Lateness) / 2;
            }
        }
    }

    /// <summary>Records a delay of this process, which delays everything it receives.</summary>
    public void Delayed(TimeSpan by) => Lateness = TimeSpan.FromTicks(Math.Max(Shorter(by, _ownDelayMax).Ticks, Lateness.Ticks));

    private static TimeSpan Shorter(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
