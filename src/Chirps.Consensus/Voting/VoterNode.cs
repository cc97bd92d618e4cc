using System.Net;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Voting;

/// <summary>This node's part in the group of voters. Starts the local replica when it is needed, answers requests, and manages the set of voters while it leads.</summary>
internal sealed partial class VoterNode : IAsyncDisposable
{
    /// <summary>The transport number for requests. The group uses the next one.</summary>
    private const ulong RequestsNumber = 0xC0_05_E5_00_00_00_00_00;

    /// <summary>The number of the only group.</summary>
    private const ulong Group = 1;

    private static readonly TimeSpan _closeTimeout = TimeSpan.FromSeconds(1);

    private readonly MeshNode _mesh;
    private readonly IRaftTransport _transport;
    private readonly IRaftGroup _requests;
    private readonly ConsensusOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly VoterDisk _disk;
    private readonly IReadOnlyList<MemberId> _named;
    private readonly VoterPlan _plan;
    private readonly SeedElectors _seeds;
    private readonly SemaphoreSlim _changing = new(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly long _startedAt;
    private readonly Task _reconciling;
    private volatile Running? _running;
    private volatile MeshSnapshot _known;
    private int _isDisposed;

    /// <exception cref="IOException">The directory cannot be written.</exception>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    public VoterNode(MeshNode mesh, IRaftTransport transport, ConsensusOptions options, TimeProvider time, ILogger logger)
    {
        (_mesh, _transport, _options, _time, _logger, _startedAt) = (mesh, transport, options, time, logger, time.GetTimestamp());
        var directory = options.DataDirectory.Length > 0 ? options.DataDirectory : DataDirectory.FolderOf(mesh.Options.Mesh.DataDirectory, "consensus", mesh.Membership.Self.Id);
        _disk = new VoterDisk(directory);
        _named = [.. options.Voters.Select(MemberId.Parse)];
        _plan = new VoterPlan(_named, options.ReplaceAfter);
        _seeds = new SeedElectors(mesh.Options.Mesh, Dns.GetHostAddressesAsync, time);
        _known = Observe(VoterView.Of(Self, _disk.Origin, _disk.Remembered));
        Quotas = new RequestQuotas(mesh.Options.Raft.Requests);
        Metrics = new ConsensusMetrics(mesh.Metrics, () => IsVoter && Status is { Leader.Length: > 0 }, Quotas, () => _running?.Hook.Usage ?? default);
        if (!_disk.Origin.IsNone && !_disk.IsRecovering)
        {
            OpenStoredReplica();
        }

        // Accept requests only after the replica has started. Before that, this node would answer that it belongs to no group.
        _requests = transport.Open(RequestsNumber, new RaftGroupOptions { Arrived = Serve });
        mesh.AddCheck(Check);
        mesh.BeforeLeave = HandOverAsync;
        _reconciling = Task.Run(ReconcileAsync);
    }

    /// <summary>The log, which sessions use too.</summary>
    public ILogger Log => _logger;

    public ConsensusOptions Options => _options;

    public ConsensusMetrics Metrics { get; }

    /// <summary>The id of this node and its disk as a voter.</summary>
    public VoterId Self => new(_transport.Self, _disk.DiskId);

    /// <summary>The current voters, as far as this node knows.</summary>
    public IReadOnlyList<VoterId> Voters
    {
        get
        {
            var (known, status) = (_known.Group, Status);
            var own = status is null ? [] : VotersOf(status);
            if (known is null)
            {
                return own;
            }

            // The log of a voter that was removed still lists it.
            var isRemoved = known.Origin == _disk.Origin && known.Commit > status?.Commit && !known.Voters.Contains(Self);
            return own.Contains(Self) && !isRemoved ? own : known.Voters;
        }
    }

    /// <summary>Whether this node is one of the <see cref="Voters"/> and runs a replica. The replica of a former voter is outdated.</summary>
    public bool IsVoter => _running is not null && Voters.Contains(Self);

    /// <summary>The group that this node uses; the default value if it knows none. Another group has other terms, and may have other leases and values.</summary>
    public Origin Origin => _known.Group?.Origin ?? default;

    /// <summary>A recent status of the local replica; <see langword="null"/> if there is none.</summary>
    public GroupStatus? Status => _running?.Raft.Status is [var status, ..] ? status : null;

    /// <summary>How long after its last renewal a holder has certainly noticed that its leases have expired.</summary>
    private TimeSpan SessionTimeout => SessionExpiry.TimeoutFor(_options.LeaseTime);

    /// <summary>Counts and logs a lease that this node has lost before it released it.</summary>
    public void ReportLost(Lease lease, string why)
    {
        Metrics.Lost();
        LogLost(lease.Name, lease.Fence, why);
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0)
        {
            return;
        }

        await ResignAsync().ConfigureAwait(false);
        await _stopping.CancelAsync().ConfigureAwait(false);
        Answered();
        await _allAnswered.Task.WaitAsync(_closeTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _requests.Dispose();
        await _reconciling.ConfigureAwait(false);
        await _changing.WaitAsync().ConfigureAwait(false);
        await StopReplicaAsync().ConfigureAwait(false);
        _changing.Release();
        _stopping.Dispose();
    }

    /// <summary>Stores the session of this process, so that the next process can end it.</summary>
    /// <returns>The previous session; empty if there is none.</returns>
    public Guid ReplaceSession(Guid session) => _disk.ReplaceSession(session);

    /// <summary>Whether a majority of the voters can commit a command at this moment.</summary>
    public Task<bool> HasMajorityAsync(CancellationToken cancellationToken) => HasLeaderAsync(Voters.Select(static voter => voter.Node), cancellationToken);

    private static IReadOnlyList<VoterId> VotersOf(GroupStatus status) => status.Voters.Length == 0 ? [] : [.. status.Voters.Split(',').Select(VoterId.Parse)];

    /// <summary>Whether one of the nodes leads a group, as a majority of its voters has just confirmed.</summary>
    private async Task<bool> HasLeaderAsync(IEnumerable<MemberId> nodes, CancellationToken cancellationToken)
    {
        var replies = await Task.WhenAll(nodes.Select(node => SendAsync(node, ReadRequest.Probe, _requestTimeout, cancellationToken))).ConfigureAwait(false);
        return replies.Any(static reply => reply is ValueReply);
    }

    /// <summary>Lets another voter lead. Pending requests are then answered with its name.</summary>
    private async Task ResignAsync()
    {
        var mesh = Observe(_known.Own);
        var hasSuccessor = Voters.Any(voter => voter != Self && mesh.Find(voter.Node) is { IsAlive: true, Stop: not StopPhase.Drained });
        if (_running is not { } running || !hasSuccessor)
        {
            return;
        }

        var resigning = running.Raft.ResignAsync(Group);
        await ((Task)resigning.WaitAsync(_closeTimeout)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // If no voter took over in time, the answer is Busy, and a client would ask this node again.
        if (resigning.IsCompleted && await resigning.ConfigureAwait(false) is { Kind: AnswerKind.NotLeader } next)
        {
            _successor = next;
        }
    }

    /// <summary>Starts the replica on the disk. If the disk is full, the node starts without it, and uses the other voters.</summary>
    private void OpenStoredReplica()
    {
        try
        {
            (_running, _isRestarting) = (Start(recovers: false), true);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            _hasStartedOnFullDisk = true;
            LogDiskFull(_disk.Directory);
        }
    }

    private async Task StopReplicaAsync()
    {
        if (_running is { } running)
        {
            _running = null;
            await running.Raft.DisposeAsync().ConfigureAwait(false);
        }
    }

    private Running Start(bool recovers)
    {
        var hook = new ConsensusHook(new SessionExpiry(_options.LeaseTime), new Admission(Usage.Max(_options.StoredValueBytes)));
        var raft = new RaftNode<ConsensusState>(_transport, new RaftNodeOptions
        {
            DataDirectory = _disk.Directory,
            Voters = _disk.HasFounded ? [Self] : [],
            Groups = 1,
            FirstNumber = RequestsNumber,
            DiskId = _disk.DiskId,
            Origin = _disk.Origin,
            TakesOver = recovers,
            Raft = new RaftSettings { Heartbeat = TimeSpan.FromMilliseconds(200), Election = TimeSpan.FromMilliseconds(600), InFlight = 8 },
            LogFileBytes = 16 * 1024 * 1024,
            MessageBytes = MessageBytes,
        }, _logger, hook);
        return new Running(raft, hook);
    }

    /// <summary>A replica with its additional work.</summary>
    private sealed record Running(RaftNode<ConsensusState> Raft, ConsensusHook Hook)
    {
        /// <summary>Whether <see cref="ConsensusState.IsRaised"/> was seen, which then stays so.</summary>
        public bool IsRaised { get; set; }
    }

    [LoggerMessage(6027, LogLevel.Information, "Lost the lease {Name} with fence {Fence}: {Why}")]
    private partial void LogLost(string name, long fence, string why);

    [LoggerMessage(6002, LogLevel.Warning, "Found two groups of voters, and left the group of this node. Its leases and values are lost. Its files were moved to {Directory}")]
    private partial void LogGaveUp(string directory);

    [LoggerMessage(6026, LogLevel.Error, "The disk of {Directory} is full. This node uses the other voters, and does not vote until the process is restarted")]
    private partial void LogDiskFull(string directory);

    [LoggerMessage(6004, LogLevel.Error, "Changing the voters or answering a request failed. It will be retried")]
    private partial void LogFailed(Exception exception);
}
