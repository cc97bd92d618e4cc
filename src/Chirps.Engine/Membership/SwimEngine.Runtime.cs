using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <content>Self-doubt: a slow process must not draw conclusions about other members.</content>
public sealed partial class SwimEngine
{
    /// <summary>How many times in a row the accusation of a silent member may be withheld.</summary>
    private const int WithheldMax = 2;

    /// <summary>How many times in a row a late wake-up counts as a pause of this process. On an overloaded machine every wake-up is late, and no crash would ever be detected.</summary>
    private const int PausesMax = 2;

    /// <summary>A refutation or a late answer shows for this long that machines may be overloaded.</summary>
    private static readonly TimeSpan _overloadMemory = TimeSpan.FromMinutes(1);

    private readonly RecentRefutations _refutations = new();
    private int _pauses; // since the last answered probe

    /// <summary>Whether <see cref="QuietTime"/> and <see cref="OverloadAllowance"/> delay this node's verdicts.</summary>
    private bool AccusesLate => SavesGossip || IsJoiningLargeMesh;

    /// <summary>Reports that this process itself was slow. The engine then distrusts its own findings and accuses no member for a period.</summary>
    /// <remarks>
    /// One point of local health for a timer more than a period late, one for a garbage collection pause longer than the
    /// RTT timeout, and one for each whole second of delay in the thread pool (Orleans uses the same evidence).
    /// </remarks>
    /// <param name="now">The current instant.</param>
    /// <param name="pressure">The delays measured since the last call.</param>
    public void Observe(MeshInstant now, RuntimePressure pressure)
    {
        now = BeginInput(now);
        var slept = pressure.TimerDelay > _settings.Period ? 1 : 0;
        slept += pressure.GcPause > _settings.RttTimeout ? 1 : 0;
        var points = slept + (int)Math.Clamp(pressure.PoolDelay.TotalSeconds, 0, _settings.LocalHealthMax);
        if (points == 0)
        {
            return;
        }

        _counters.RuntimePressures++;
        _ackLatency.Delayed(pressure.TimerDelay);
        _health.RuntimeSlow(points);
        if (slept > 0)
        {
            SuppressFailureDetection(now);
        }

        ArmSuspicion();
    }

    /// <summary>Starts every input: time never goes back, and a pause of this process is detected before any deadline is evaluated.</summary>
    private MeshInstant BeginInput(MeshInstant now)
    {
        _now = MeshInstant.Max(_now, now);

        // The engine is not told when its process was suspended. It notices by the overdue probe round, which Advance should have taken long ago.
        if (_deadlines[SwimDeadline.ProbeRound] is not { } due || _now - due <= _settings.Period)
        {
            return _now;
        }

        // A short delay is load, and the running probe still counts. After a longer pause it proves nothing: its answers may be lost.
        if (_now - due > _settings.Period * 2 && _pauses < PausesMax)
        {
            _pauses++;
            ResumeAfterPause(_now, _now - due);
        }
        else if (due != _lateRound)
        {
            // Once for each late round: several inputs may arrive before Advance takes it.
            _lateRound = due;
            _counters.LateTimers++;
            _health.RuntimeSlow(1);
            SuppressFailureDetection(_now);
        }

        return _now;
    }

    /// <summary>Suppresses this node's own verdicts for a period, both from the running probe and from suspicions that end.</summary>
    private void SuppressFailureDetection(MeshInstant now)
    {
        _detectionSuppressedUntil = now + _settings.Period;
        for (var index = 0; index < _members.Suspects.Count; index++)
        {
            var suspicion = _members.Suspects[index].Suspicion!;
            suspicion.ExtendForSelfSuspicion(_detectionSuppressedUntil - DeadlineOf(suspicion));
        }

        ArmSuspicion();
    }

    /// <summary>Whether machines may be overloaded. In a large mesh, most silences end before an accusation, so late answers count too.</summary>
    private bool SeemsBusy(MeshInstant now) => now - _refutations.Last < _overloadMemory || (SavesGossip && now - _ackLatency.LastLateAt < _overloadMemory);

    /// <summary>Returns how long a new process that has not answered a probe yet is not declared dead.</summary>
    /// <remarks>
    /// On an overloaded machine, the scheduler still runs the mostly idle members at once, so their answers are
    /// not late. Only starting processes fall behind, and refute accusations.
    /// </remarks>
    private TimeSpan StartGrace(MeshInstant now) => SeemsBusy(now) ? _settings.BusyStartGrace : _settings.StartGrace;

    /// <summary>Returns how much longer suspicions last, because a large mesh shows signs of overload, or this node is joining one.</summary>
    /// <remarks>All members ping a suspect before its time is up. Under overload, these pings would delay its refutation, and cause further suspicions.</remarks>
    private TimeSpan OverloadAllowance(MeshInstant now)
    {
        // Several suspects on calm machines have crashed. On busy ones, they have more likely stalled, and no refutation can show that yet.
        var factor = IsJoiningLargeMesh || (SeemsBusy(now) && _members.Suspects.Count > 1) ? RecentRefutations.FactorMax : _refutations.FactorAt(now);
        return AccusesLate ? SwimFormulas.SuspicionMin(_settings, _members.PresentCount) * (factor - 1) : TimeSpan.Zero;
    }

    /// <summary>Returns the part of a suspicion that may pass before the accusation, while only this node probes the member. The rest is left for a refutation.</summary>
    /// <remarks>A large mesh uses all of it: each accusation costs every member dozens of datagrams, and most silences end sooner.</remarks>
    private TimeSpan QuietTime(MeshInstant now) => (SwimFormulas.SuspicionMin(_settings, _members.PresentCount) + OverloadAllowance(now)) / 2;

    /// <summary>Whether a silent member is not accused, because this process may be the cause of the silence.</summary>
    /// <remarks>Limited, because in a mesh of two no other member could accuse it, and a process under load may suspect itself all the time.</remarks>
    private bool WithholdsAccusation(MeshInstant now, MemberRecord silent)
    {
        if (now >= _detectionSuppressedUntil || silent.Probing.AccusationsWithheld == WithheldMax)
        {
            return false;
        }

        silent.Probing.AccusationsWithheld++;
        _counters.VerdictsWithheld++;
        return true;
    }

    /// <summary>Resumes after a time during which this process did not run. Messages missing from that time prove nothing about other members.</summary>
    private void ResumeAfterPause(MeshInstant now, TimeSpan gap)
    {
        _counters.LateTimers++;
        _health.RuntimeSlow(1);
        _round.Abandon();
        _relayedProbes.Clear();
        _deadlines.Stop(SwimDeadline.IndirectProbe);
        _deadlines.Stop(SwimDeadline.RelayedProbe);
        _deadlines.Set(SwimDeadline.ProbeRound, now + ScaleTimeout(_settings.Period));
        for (var index = 0; index < _members.Suspects.Count; index++)
        {
            _members.Suspects[index].Suspicion!.Postpone(gap, now);
        }

        for (var index = 0; index < _members.Count; index++)
        {
            _members.Records[index].Heartbeats.SkipPause(gap);
        }

        SuppressFailureDetection(now);
    }
}
