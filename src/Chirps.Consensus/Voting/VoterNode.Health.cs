using Chirps.Consensus.Replication;
using Chirps.Node;

namespace Chirps.Consensus.Voting;

/// <content>Reports why leases and values are not available: in the health check, the log and the HTTP API.</content>
internal sealed partial class VoterNode
{
    private const string CheckName = "voter";

    /// <summary>How long a problem must last before it is reported. Elections and the founding of a group take less.</summary>
    private static readonly TimeSpan _reportAfter = TimeSpan.FromSeconds(4);

    /// <summary>How long a node that has never seen the voters work reports a problem only as information. Nodes that are started together come up one by one.</summary>
    private static readonly TimeSpan _startTime = TimeSpan.FromSeconds(30);

    private bool _hasStartedOnFullDisk;
    private bool _hasWorked;
    private bool _hasWarned;
    private (Origin Group, long Timestamp)? _problemSince;
    private volatile string? _reported;

    /// <summary>Whether the replica was on the disk at the start, and has not heard a leader yet.</summary>
    private volatile bool _isRestarting;

    private volatile bool _isUsed;

    /// <summary>Why no group of voters works, whom this node waits for, and what an operator can do; <see langword="null"/> if this node knows of no problem.</summary>
    public string? Problem
    {
        get
        {
            if (_waiting is { } waiting)
            {
                return waiting;
            }

            var (voters, mesh) = (Voters, _known);
            var works = IsVoter ? Status is { Leader.Length: > 0 } : voters.Count == 0 || mesh.HasMajority(voters);
            return works ? null : RecoveryPlan.Explain(voters, mesh);
        }
    }

    /// <summary>Explains why a request was not answered in time.</summary>
    public string ExplainTimeout() => Problem ?? (Voters is { Count: > 0 } voters ? RecoveryPlan.Explain(voters, _known) : "the group of voters has not been founded yet. Try again");

    /// <summary>Records that this node needs the voters, so that it is not ready without them.</summary>
    public void MarkUsed() => _isUsed = true;

    /// <summary>Checks whether this node can use the voters and fills its own seat, so that an operator can stop the next node.</summary>
    private HealthCheck Check()
    {
        if (Status?.Failure is { } failure)
        {
            return new(CheckName, false, $"this voter has stopped: {failure}");
        }

        if (_running?.Raft.Failure.IsCompleted == true)
        {
            return new(CheckName, false, "the disk failed, or an unexpected error occurred. This node does not vote until the process is restarted; see the log");
        }

        if (_hasStartedOnFullDisk && _running is null && Voters.Contains(Self))
        {
            return new(CheckName, false, "the disk was full at the start. Free space, and restart the process");
        }

        var isVoter = IsVoter;
        var lacksReplica = !isVoter && _named.Contains(Self.Node) && Voters.Count > 0;
        if (Problem is { } problem)
        {
            // An election does not make a voter unready, and a node that neither votes nor uses the voters can serve without them.
            var lacksMajority = isVoter && (_isRestarting || !_known.HasMajority(Voters));
            var isAffected = lacksReplica || lacksMajority || ((isVoter || _isUsed) && _reported is not null);
            return new(CheckName, !isAffected, problem);
        }

        return lacksReplica ? new(CheckName, false, "waiting to be added to the voters again") : new(CheckName, true, "ok");
    }

    /// <summary>Logs a problem that lasts, and its end. Called by the steering loop.</summary>
    private void ReportProblem()
    {
        _isRestarting &= Status is not { Leader.Length: > 0 };
        if (Problem is not { } problem)
        {
            if (_reported is not null)
            {
                LogAvailable();
            }

            (_problemSince, _reported, _hasWarned) = (null, null, false);
            _hasWorked |= Voters.Count > 0 && !_isRestarting;
            return;
        }

        // A group that was just founded or recovered gets time for its first election.
        var since = _problemSince?.Group == Origin ? _problemSince.Value.Timestamp : _time.GetTimestamp();
        _problemSince = (Origin, since);

        // A failed replica hears no leader even if the others work, and has logged its own event.
        var hasFailed = _running?.Raft.Failure.IsCompleted == true;
        var isAffected = !hasFailed && _stop == StopPhase.None && (_isUsed || IsVoter || _waiting is not null);
        var duration = _time.GetElapsedTime(since);
        var warns = _hasWorked || duration >= _startTime;
        if (!isAffected || duration < _reportAfter || (problem == _reported && warns == _hasWarned))
        {
            return;
        }

        if (warns)
        {
            LogUnavailable(problem);
        }
        else
        {
            LogNotYetAvailable(problem);
        }

        (_reported, _hasWarned) = (problem, warns);
    }

    [LoggerMessage(6020, LogLevel.Warning, "Leases and agreed values are not available: {Problem}")]
    private partial void LogUnavailable(string problem);

    [LoggerMessage(6024, LogLevel.Information, "Leases and agreed values are not available yet: {Problem}")]
    private partial void LogNotYetAvailable(string problem);

    [LoggerMessage(6021, LogLevel.Information, "Leases and agreed values are available")]
    private partial void LogAvailable();
}
