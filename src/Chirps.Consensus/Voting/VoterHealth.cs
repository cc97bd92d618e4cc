using Chirps.Consensus.Replication;
using Chirps.Node;

namespace Chirps.Consensus.Voting;

/// <summary>Reports why leases and values are not available: in the health check, the log and the HTTP API.</summary>
internal sealed class VoterHealth(KnownGroup group, LocalReplica replica, Founding founding, bool isNamed, INodeContext node, TimeProvider time, ConsensusLog log)
{
    private const string CheckName = "voter";

    /// <summary>How long a problem must last before it is reported. Elections and the founding of a group take less.</summary>
    private static readonly TimeSpan _reportAfter = TimeSpan.FromSeconds(4);

    /// <summary>How long a node that has never seen the voters work reports a problem only as information. Nodes that are started together come up one by one.</summary>
    private static readonly TimeSpan _startTime = TimeSpan.FromSeconds(30);

    /// <summary>The same for instances that share a folder. They start within moments, and a developer who has started too few is waiting.</summary>
    private static readonly TimeSpan _neighborStartTime = TimeSpan.FromSeconds(8);

    private bool _hasWorked;
    private bool _hasWarned;
    private bool _hasAdvised;
    private (Origin Group, long Timestamp)? _problemSince;
    private volatile string? _reported;

    /// <summary>Whether the replica was on the disk at the start, and has not heard a leader yet.</summary>
    private volatile bool _isRestarting = replica.Running is not null;

    /// <summary>Whether the application cannot serve at all without the voters; see <see cref="VotersRequired"/>.</summary>
    public bool AreRequired { get; init; }

    /// <summary>Why no group of voters works, whom this node waits for, and what an operator can do; <see langword="null"/> if this node knows of no problem.</summary>
    public string? Problem
    {
        get
        {
            if (replica.Running is null && founding.Waiting is { } waiting)
            {
                return DifferingLists is { } lists ? $"{lists}. Until then: {waiting}" : waiting;
            }

            var (voters, mesh) = (group.Voters, group.Mesh);
            if (replica.Damage is { } damage && !mesh.HasMajority(voters))
            {
                return $"{damage} No majority of the other voters runs. Start them, or run chirps leases recover, which keeps what is readable and loses later changes";
            }

            var works = group.IsVoter ? group.HasLeader : voters.Count == 0 || mesh.HasMajority(voters);
            return works ? null : RecoveryPlan.Explain(voters, mesh) + SharedFolderHint.For(node.Options.Mesh.DataDirectory, voters, mesh);
        }
    }

    /// <inheritdoc cref="DiskRules.Advise" />
    public string? Advice => isNamed ? null : DiskRules.Advise(group.Voters, group.Mesh);

    private string? DifferingLists => node.DifferingSettings.FirstOrDefault(static one => one.Name == ConsensusOptions.VotersKey) is { } difference
        ? $"{difference}. Only the list of the leader counts, so give all nodes the same one"
        : null;

    /// <summary>Explains why a request was not answered in time.</summary>
    public string ExplainTimeout()
        => Problem ?? (group.Voters is { Count: > 0 } voters ? RecoveryPlan.Explain(voters, group.Mesh) : "the group of voters has not been founded yet. Try again");

    /// <summary>Checks whether this node can use the voters and fills its own seat, so that an operator can stop the next node.</summary>
    public HealthCheck Check()
    {
        if (group.Status?.Failure is { } failure)
        {
            return new(CheckName, false, $"this voter has stopped: {failure}");
        }

        if (replica.Running is { HasFailed: true })
        {
            const string Failed = "the disk failed, or an unexpected error occurred. This node does not vote until the process is restarted; see the log";
            return new(CheckName, false, replica.IsDiskFull ? LocalReplica.FullDiskFailure : Failed);
        }

        if (replica.StartFailure is { } startFailure && group.Voters.Contains(group.Self))
        {
            return new(CheckName, false, startFailure);
        }

        if (replica.Damage is { } damage)
        {
            return new(CheckName, false, Problem ?? $"{damage} Waiting until the leader has removed this voter");
        }

        if (replica.IsSuspended && group.Voters.Contains(group.Self))
        {
            return new(CheckName, false, "another process has the name of this node, so this one does not vote. Stop the one that was started by mistake, once its outbox is empty");
        }

        var isVoter = group.IsVoter;
        var lacksReplica = !isVoter && isNamed && group.Voters.Count > 0;
        if (Problem is { } problem)
        {
            // An election does not make a voter unready, and a node that neither votes nor uses the voters can serve without them.
            var lacksMajority = isVoter && (_isRestarting || !group.Mesh.HasMajority(group.Voters));
            var isAffected = lacksReplica || lacksMajority || ((isVoter || group.IsUsed) && _reported is not null);
            var isDegraded = isAffected && ServesWithoutMajority(isVoter);
            return new(CheckName, !isAffected || isDegraded, problem) { IsDegraded = isDegraded };
        }

        return lacksReplica ? new(CheckName, false, DifferingLists ?? "waiting to be added to the voters again") : new(CheckName, true, Advice ?? "ok");
    }

    /// <summary>Logs a problem that lasts, and its end. Called by the steering loop.</summary>
    public void Report(bool isStopping)
    {
        _isRestarting &= !group.HasLeader;
        if (!_hasAdvised && group.IsVoter && Advice is { } advice)
        {
            _hasAdvised = true;
            log.LogSingleVoter(advice);
        }

        if (Problem is not { } problem)
        {
            if (_reported is not null)
            {
                log.LogAvailable();
            }

            (_problemSince, _reported, _hasWarned) = (null, null, false);
            _hasWorked |= group.Voters.Count > 0 && !_isRestarting;
            return;
        }

        // A group that was just founded or recovered gets time for its first election.
        var since = _problemSince?.Group == group.Origin ? _problemSince.Value.Timestamp : time.GetTimestamp();
        _problemSince = (group.Origin, since);

        // A failed replica hears no leader even if the others work, and has logged its own event.
        var hasFailed = replica.Running is { HasFailed: true };
        var isAffected = !hasFailed && !isStopping && (group.IsUsed || group.IsVoter || founding.Waiting is not null);
        var duration = time.GetElapsedTime(since);
        var startTime = SharedFolderHint.Applies(node.Options.Mesh.DataDirectory, group.Voters, group.Mesh) ? _neighborStartTime : _startTime;
        var warns = _hasWorked || duration >= startTime;
        if (!isAffected || duration < _reportAfter || (problem == _reported && warns == _hasWarned))
        {
            return;
        }

        if (warns)
        {
            log.LogUnavailable(problem);
        }
        else
        {
            log.LogNotYetAvailable(problem);
        }

        (_reported, _hasWarned) = (problem, warns);
    }

    /// <summary>A voter that is not ready halts a rollout until the missing voters return. Replaceable ones never do, so that would only take the application offline.</summary>
    private bool ServesWithoutMajority(bool isVoter)
    {
        if (AreRequired || isNamed)
        {
            return false;
        }

        var mesh = group.Mesh;
        var isCatchingUp = _isRestarting && mesh.HasMajority(group.Voters);
        return !isVoter || (mesh.Self.IsTemporary && !isCatchingUp);
    }
}
