using Chirps.Consensus.Raft;
using Chirps.Consensus.State;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Sessions;

/// <summary>The leader's side of sessions: ends a session when its process has been silent for so long that it knows that its leases have expired.</summary>
/// <remarks>
/// A process relies on its session for the lease time in its id, counted from when it sent a renewal that the leader has answered. The leader answers only after a majority
/// has confirmed that it leads, and it ends a session only when slightly more than the lease time has passed since the last renewal. A new leader counts from the last
/// instant at which an earlier one may have been confirmed. So two processes never hold the same lease, provided that the speed of their clocks differs by at most 2 %. The
/// time of day does not matter. Used only on the loop of the replica.
/// </remarks>
/// <param name="defaultTime">The lease time of sessions whose id contains none.</param>
internal sealed class SessionExpiry(TimeSpan defaultTime)
{
    /// <summary>The longest time between two checks of all sessions.</summary>
    private static readonly TimeSpan _longestInterval = TimeSpan.FromMilliseconds(525);

    private readonly Dictionary<Guid, MeshInstant> _renewedAt = [];
    private readonly HashSet<Guid> _ending = [];
    private ulong _term;
    private int _sessions;
    private MeshInstant _checkedAt;
    private MeshInstant _checkAt;
    private MeshInstant _graceUntil;

    /// <summary>Returns how long the leader waits for a silent process: the lease time, plus 2 % for the clock of the process and 2 % for the clocks of two leaders.</summary>
    public static TimeSpan TimeoutFor(TimeSpan leaseTime) => (leaseTime * 1.04) + TimeSpan.FromMilliseconds(20);

    /// <summary>Records a renewal.</summary>
    /// <returns><see langword="false"/> if the session is about to end. The renewal must then not be answered.</returns>
    public bool TryRenew(MeshInstant now, Guid session)
    {
        if (_ending.Contains(session))
        {
            return false;
        }

        _renewedAt[session] = now;
        return true;
    }

    /// <summary>Ends the sessions that have expired.</summary>
    /// <returns>When to call it again.</returns>
    public MeshInstant Advance(MeshInstant now, RaftCore core, ConsensusState state)
    {
        if (!core.IsReady)
        {
            _term = 0;
            return MeshInstant.Never;
        }

        if (_term != core.Term)
        {
            Begin(now, core, state);
        }

        core.IsQuiet = state.Sessions.Count == 0;

        if (now < _checkAt && state.Sessions.Count == _sessions)
        {
            return _checkAt;
        }

        // After a pause of this process, renewals that arrived in the meantime are still in its queue. Process them before any session ends.
        var interval = state.Sessions.Select(session => TimeoutOf(session) / 4).Append(_longestInterval).Min();
        if (now - _checkedAt > interval * 2)
        {
            _graceUntil = now + interval;
        }

        (_checkedAt, _sessions, _checkAt) = (now, state.Sessions.Count, now + interval);
        foreach (var session in state.Sessions)
        {
            Check(now, core, session);
        }

        if (_renewedAt.Count > _sessions)
        {
            Forget(state);
        }

        return _sessions == 0 ? MeshInstant.Never : _checkAt;
    }

    private TimeSpan TimeoutOf(Guid session) => TimeoutFor(SessionId.LeaseTimeOf(session) ?? defaultTime);

    private void Begin(MeshInstant now, RaftCore core, ConsensusState state)
    {
        (_term, _checkedAt, _checkAt, _graceUntil) = (core.Term, now, now, default);
        _ending.Clear();
        _renewedAt.Clear();
        foreach (var session in state.Sessions)
        {
            _renewedAt[session] = core.EarlierLeaderUntil;
        }
    }

    private void Check(MeshInstant now, RaftCore core, Guid session)
    {
        if (_ending.Contains(session))
        {
            return;
        }

        // A session that was just opened gets the full time from now on.
        _renewedAt.TryAdd(session, now);
        var end = MeshInstant.Max(_renewedAt[session] + TimeoutOf(session), _graceUntil);
        if (now < end)
        {
            _checkAt = MeshInstant.Min(_checkAt, end);
        }
        else if (core.TryPropose(new EndCommand(session).Encode(), out _))
        {
            _ending.Add(session);
        }
    }

    private void Forget(ConsensusState state)
    {
        foreach (var gone in _renewedAt.Keys.Where(session => !state.Has(session)).ToArray())
        {
            _renewedAt.Remove(gone);
            _ending.Remove(gone);
        }
    }
}
