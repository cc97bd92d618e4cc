using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>A suspicion against one member. It lasts long while a single member accuses, and gets shorter with each independent confirmation.</summary>
/// <remarks>
/// Lifeguard paper (Dadgar, Phillips, Currey 2017), "dynamic suspicion timeouts", with memberlist's formula. With c of K
/// confirmations it lasts <c>max - log(c+1)/log(K+1) * (max - min)</c>, rounded down to whole milliseconds and never below min.
/// A new incarnation of the suspect starts a new instance, so an expiry can never hit a suspect that refuted.
/// </remarks>
internal sealed class Suspicion
{
    /// <summary>
    /// How often the suspect is pinged before the timeout: at two, three and four fifths of it. With only two pings, one live
    /// member in 50 minutes was declared dead in a cluster of 30 with 20 % packet loss.
    /// </summary>
    public const int PingsMax = 3;

    /// <summary>Once another member has declared the death, the timeout is the shortest duration divided by this.</summary>
    private const int ReportedShare = 4;

    /// <summary>Doubt about this node, and traffic from the suspect, can extend a suspicion by this many times its longest duration at most.</summary>
    private const int ExtensionMax = 2;

    // The first accuser and up to K others. An array, because K is small and each repeated suspicion searches it.
    private readonly MemberRecord?[] _accusers;

    private readonly TimeSpan _min;
    private readonly TimeSpan _max;
    private readonly int _confirmers; // the members that could confirm when the suspicion began
    private int _expected; // the confirmations that shorten it to the minimum: K, or fewer when most of those members are gone
    private int _accuserCount;
    private int _pings;
    private MeshInstant _start; // moved forward by time that must not count against the suspect: a pause of this process, or its doubt about itself
    private TimeSpan _extendedBy;
    private TimeSpan _allowance;
    private long? _received;
    private bool _isHeard; // since the last repetition

    /// <summary>Starts a suspicion.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="accuser">The first accuser, which does not count as a confirmation; <see langword="null"/> when unknown.</param>
    /// <param name="confirmers">The number of alive members without this node and the suspect.</param>
    /// <param name="confirmationsMax">K; zero makes the suspicion last the minimum from the start.</param>
    /// <param name="min">The shortest duration.</param>
    /// <param name="max">The longest duration.</param>
    public Suspicion(MeshInstant now, MemberRecord? accuser, int confirmers, int confirmationsMax, TimeSpan min, TimeSpan max)
    {
        ConfirmationsMax = confirmationsMax;
        _confirmers = confirmers;
        _expected = confirmationsMax;
        _accusers = new MemberRecord?[confirmationsMax + 1];
        _accusers[0] = accuser;
        _accuserCount = 1;
        _min = min;
        _max = max;
        _start = now;
    }

    /// <summary>K, the number of confirmations that have an effect.</summary>
    public int ConfirmationsMax { get; }

    /// <summary>c, the number of independent accusers after the first.</summary>
    public int Confirmations => _accuserCount - 1;

    /// <summary>Whether all confirmations that can be expected have arrived.</summary>
    public bool IsConfirmed => Confirmations >= _expected;

    /// <summary>The earliest instant at which this node declares the death on its own, whatever the confirmations.</summary>
    public MeshInstant NotBefore { get; init; }

    /// <summary>Whether another member has declared the death, and this node knows nothing against it. Then only the time for one answer is left.</summary>
    public bool IsReportedDead { get => field && !WasHeard; set; }

    /// <summary>Whether the suspect has sent anything since the suspicion began.</summary>
    public bool WasHeard { get; private set; }

    /// <summary>When a suspect that another member declared dead has had time to answer this node.</summary>
    public MeshInstant ReportedDeadline => _start + ReportedDuration;

    /// <summary>When the suspect is declared dead unless it refutes.</summary>
    public MeshInstant Deadline => _start + DurationWith(_expected);

    /// <summary>
    /// The deadline while this node suspects itself. It then receives refutations late, so it waits twice as long. It still
    /// expects all K confirmations, because the others may only seem silent to it.
    /// </summary>
    public MeshInstant SelfSuspectDeadline => _start + (DurationWith(ConfirmationsMax) * 2);

    /// <summary>When to ping the suspect once more before the deadline; <see langword="null"/> after the last ping.</summary>
    public MeshInstant? NextPing
    {
        get
        {
            if (_pings >= PingsMax)
            {
                return null;
            }

            var duration = IsReportedDead ? ReportedDuration : DurationWith(_expected);
            return _start + (duration * ((_pings + 2.0) / (PingsMax + 2)));
        }
    }

    /// <summary>Includes half of the allowance, because the member that declared the death may be new, and know nothing of an overload.</summary>
    private TimeSpan ReportedDuration => (_min / ReportedShare) + (_allowance / 2);

    /// <summary>Adds time because the mesh is overloaded. The highest value counts.</summary>
    public void AllowForOverload(TimeSpan allowance) => _allowance = TimeSpan.FromTicks(Math.Max(_allowance.Ticks, allowance.Ticks));

    /// <summary>Updates the number of members that can confirm now. When most of them have crashed too, only the same share of K confirmations is expected.</summary>
    public void Expect(int confirmers) =>
        _expected = Math.Min(ConfirmationsMax, (int)Math.Ceiling((double)ConfirmationsMax * confirmers / Math.Max(1, _confirmers)));

    /// <summary>Whether a member has already accused.</summary>
    public bool IsAccusedBy(MemberRecord accuser) => _accusers.AsSpan(0, _accuserCount).Contains(accuser);

    /// <summary>Counts another accuser.</summary>
    /// <returns>Whether it was new and changed the deadline; only then is the accusation gossiped.</returns>
    public bool TryConfirm(MemberRecord accuser)
    {
        if (Confirmations >= ConfirmationsMax || IsAccusedBy(accuser))
        {
            return false;
        }

        _accusers[_accuserCount++] = accuser;
        return true;
    }

    /// <summary>Whether the suspect was pinged at all: a late confirmation can end the suspicion before the first ping.</summary>
    public bool WasPinged => _pings > 0;

    /// <summary>Counts a ping to the suspect.</summary>
    public void CountPing() => _pings++;

    /// <summary>Takes the number of bytes that the suspect's connection has received; 0 without one. The first number is only a starting point.</summary>
    public void ObserveTraffic(long received)
    {
        _isHeard |= _received is { } before && received != before && received != 0;
        (WasHeard, _received) = (WasHeard || _isHeard, received);
    }

    /// <summary>Restarts an expired suspicion if the suspect was heard: it is running, and only its refutation is late. One more ping gives it something to acknowledge.</summary>
    public void RepeatIfHeard(MeshInstant now)
    {
        if (_isHeard)
        {
            (_isHeard, _pings) = (false, Math.Min(_pings, PingsMax - 1));
            Restart(now);
        }
    }

    /// <summary>Excludes a pause of this process from the elapsed time, and leaves a minimum of time from now on.</summary>
    /// <param name="gap">The length of the pause.</param>
    /// <param name="notBefore">The earliest instant at which the suspicion may end.</param>
    public void Postpone(TimeSpan gap, MeshInstant notBefore)
    {
        _start += gap;
        if (Deadline < notBefore)
        {
            _start += notBefore - Deadline;
        }
    }

    /// <summary>Restarts the suspicion, because no refutation could arrive until now. Limited like any extension for doubt.</summary>
    public void Restart(MeshInstant now) => ExtendForSelfSuspicion(now - _start);

    /// <summary>Extends the suspicion because this node suspects itself, in total by twice the longest duration at most.</summary>
    /// <remarks>Without the limit, a cluster whose nodes all have a long garbage collection each second would never declare a crash.</remarks>
    /// <param name="by">The extension; a negative value has no effect.</param>
    public void ExtendForSelfSuspicion(TimeSpan by)
    {
        var left = (_max * ExtensionMax) - _extendedBy;
        var more = by < left ? by : left;
        if (more > TimeSpan.Zero)
        {
            _start += more;
            _extendedBy += more;
        }
    }

    private TimeSpan DurationWith(int expected)
    {
        if (Confirmations >= expected)
        {
            return _min + _allowance;
        }

        var share = Math.Log(Confirmations + 1) / Math.Log(expected + 1);
        var total = TimeSpan.FromMilliseconds(Math.Floor((_max - (share * (_max - _min))).TotalMilliseconds));
        return (total < _min ? _min : total) + _allowance;
    }
}
