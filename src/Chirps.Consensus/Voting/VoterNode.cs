using System.Security.Cryptography;
using System.Text;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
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

    private static readonly TimeSpan _closePatience = TimeSpan.FromSeconds(1);

    private readonly MeshNode _mesh;
    private readonly IRaftTransport _transport;
    private readonly IRaftGroup _requests;
    private readonly ConsensusOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly VoterDisk _disk;
    private readonly VoterPlan _plan;
    private readonly SemaphoreSlim _changing = new(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly DateTimeOffset _startedAt;
    private readonly Task _steering;
    private volatile Running? _running;
    private volatile Known? _views;
    private int _isDisposed;

    /// <exception cref="IOException">The directory cannot be written.</exception>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    public VoterNode(MeshNode mesh, IRaftTransport transport, ConsensusOptions options, TimeProvider time, ILogger logger)
    {
        (_mesh, _transport, _options, _time, _logger, _startedAt) = (mesh, transport, options, time, logger, time.GetUtcNow());
        var directory = options.DataDirectory.Length > 0 ? options.DataDirectory : Path.Combine(mesh.Options.Mesh.DataDirectory, "consensus", transport.Self.ToString());
        _disk = new VoterDisk(directory);
        _plan = new VoterPlan([.. options.Voters.Select(MemberId.Parse)], options.ReplaceAfter);
        Metrics = new ConsensusMetrics(mesh.Metrics, () => Status is { Leader.Length: > 0 } status && VotersOf(status).Contains(Self));
        if (!_disk.Origin.IsNone)
        {
            Start(recovers: false);
        }

        // Accept requests only after the replica has started. Before that, this node would answer that it belongs to no group.
        _requests = transport.Open(RequestsNumber, new RaftGroupOptions { Arrived = Serve });
        mesh.AddCheck(Check);
        _steering = Task.Run(SteerAsync);
    }

    public ConsensusOptions Options => _options;

    public ConsensusMetrics Metrics { get; }

    /// <summary>The id of this node and its disk as a voter.</summary>
    public VoterId Self => new(_transport.Self, _disk.Life);

    /// <summary>The current voters, as far as this node knows.</summary>
    public IReadOnlyList<VoterId> Voters => (Status is { Voters.Length: > 0 } status ? VotersOf(status) : []) is var own && own.Contains(Self) ? own : Newest()?.Voters ?? own;

    /// <summary>A recent status of the local replica; <see langword="null"/> if there is none.</summary>
    public GroupStatus? Status => _running?.Raft.Status is [var status, ..] ? status : null;

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0)
        {
            return;
        }

        // Hand over first: pending requests are then answered with the name of the next leader.
        var running = _running;
        if (running is not null && Voters.Any(IsOther) && running.Raft.ResignAsync(Group) is var resigning && await Task.WhenAny(resigning, Task.Delay(_closePatience)).ConfigureAwait(false) == resigning)
        {
            // If no voter took over in time, the answer is Busy, and a client would ask this node again.
            _successor = await resigning.ConfigureAwait(false) is { Kind: AnswerKind.NotLeader } next ? next : _successor;
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        Answered();
        await _allAnswered.Task.WaitAsync(_closePatience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _requests.Dispose();
        if (running is not null)
        {
            await running.Raft.DisposeAsync().ConfigureAwait(false);
        }

        await _steering.ConfigureAwait(false);
        _stopping.Dispose();
        _woken.Dispose();
    }

    /// <summary>Stores the session of this process, so that the next process can end it.</summary>
    /// <returns>The previous session; empty if there is none.</returns>
    public Guid ReplaceSession(Guid session) => _disk.ReplaceSession(session);

    /// <summary>Continues with this voter alone, after an operator has confirmed that the other voters have lost their disks. If one of them returns, it leaves its old group.</summary>
    /// <returns>The reason if this is not possible; <see langword="null"/> on success.</returns>
    public async Task<string?> RecoverAsync(CancellationToken cancellationToken)
    {
        await _changing.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (_running is not { } running || Status is not { } status || !VotersOf(status).Contains(Self))
            {
                return $"{_transport.Self} does not vote. Run the command on one of {string.Join(", ", Voters.Select(static voter => voter.Node))} that still has its disk";
            }

            if (await HasMajorityAsync(cancellationToken).ConfigureAwait(false))
            {
                return "a majority of the voters can be reached, so there is nothing to recover";
            }

            await running.Raft.DisposeAsync().ConfigureAwait(false);
            _disk.Join(_disk.Origin.Recover(Chance()), _disk.HasFounded);
            Start(recovers: true);
            LogRecovered(_transport.Self.ToString());
            return null;
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>Whether a majority of the voters can commit a command at this moment.</summary>
    public async Task<bool> HasMajorityAsync(CancellationToken cancellationToken)
    {
        var replies = await Task.WhenAll(Voters.Select(voter => SendAsync(voter.Node, ReadRequest.Probe, TimeSpan.FromSeconds(1), cancellationToken))).ConfigureAwait(false);
        return replies.Any(static reply => reply is ValueReply);
    }

    private bool IsOther(VoterId voter) => voter != Self && _mesh.Membership.TryGet(voter.Node, out var member) && member.Status == MemberStatus.Alive;

    private static ulong Chance() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    private static IReadOnlyList<VoterId> VotersOf(GroupStatus status) => status.Voters.Length == 0 ? [] : [.. status.Voters.Split(',').Select(VoterId.Parse)];

    private void Start(bool recovers)
    {
        var duty = new GroupDuty(new SessionKeeper(_options.LeaseTime));
        var raft = new RaftNode<ConsensusState>(_transport, new RaftNodeOptions
        {
            DataDirectory = _disk.Directory,
            Voters = _disk.HasFounded ? [Self] : [],
            Groups = 1,
            FirstNumber = RequestsNumber,
            Life = _disk.Life,
            Origin = _disk.Origin,
            TakesOver = recovers,
            Raft = new RaftSettings { Heartbeat = TimeSpan.FromMilliseconds(200), Election = TimeSpan.FromMilliseconds(600) },
            LogFileBytes = 16 * 1024 * 1024,
            MessageBytes = Math.Min(_mesh.Options.Limits.ControlBytes, Math.Min(_mesh.Options.Raft.PeerQueueBytes, _mesh.Options.Raft.GroupQueueBytes)),
        }, _logger, duty);
        _running = new Running(raft, duty);
    }

    /// <summary>Returns the latest list of voters that a member has published for the group with the highest rank.</summary>
    private VoterView? Newest() => Views().Where(static view => view.Voters.Count > 0).MaxBy(static view => (view.Origin, view.Commit));

    /// <summary>Returns what the members have published. Decoded again only after a key-value has changed.</summary>
    private VoterView[] Views()
    {
        var states = _mesh.ClusterState;
        if (_views is not { } known || !ReferenceEquals(known.States, states))
        {
            var views = states.Select(static state => state.Find(MeshNode.VoterKey) is { } entry && VoterView.Decode(Encoding.UTF8.GetString(entry.Value.Span)) is { } view && view.Self.Node == state.Owner ? view : null);
            _views = known = new Known(states, [.. views.OfType<VoterView>()]);
        }

        return known.Views;
    }

    /// <summary>Checks whether this voter works, so that an operator can stop the next node.</summary>
    private HealthCheck Check()
    {
        const string Name = "voter";
        if (Status?.Failure is { } failure)
        {
            return new(Name, false, $"this voter has stopped: {failure}");
        }

        var voters = Newest()?.Voters ?? [];
        return _running?.Raft.Failure.IsCompleted == true ? new(Name, false, "the disk failed. This node does not vote until the process is restarted; see the log")
            : _options.Voters.Contains(_transport.Self.ToString()) && voters.Count > 0 && !voters.Contains(Self) ? new(Name, false, "waiting to be added to the voters again")
            : Status is not { } status || !VotersOf(status).Contains(Self) ? new(Name, true, "ok")
            : status.Leader.Length > 0 ? new(Name, true, "ok")
            : new(Name, false, $"no majority of the voters ({string.Join(", ", VotersOf(status).Select(static voter => voter.Node))}) can be reached. If their disks are lost, run chirps leases recover");
    }

    private sealed record Known(IReadOnlyList<NodeStateView> States, VoterView[] Views);

    /// <summary>A replica with its additional work.</summary>
    private sealed record Running(RaftNode<ConsensusState> Raft, GroupDuty Duty)
    {
        /// <summary>Whether <see cref="ConsensusState.IsRaised"/> was seen, which then stays so.</summary>
        public bool IsRaised { get; set; }
    }

    [LoggerMessage(6000, LogLevel.Information, "Founded the group of voters for leases and agreed values")]
    private partial void LogFounded();

    [LoggerMessage(6001, LogLevel.Information, "{Voter} {Change} the voters: {Answer}")]
    private partial void LogChanged(string voter, string change, AnswerKind answer);

    [LoggerMessage(6002, LogLevel.Warning, "Found two groups of voters, and left the group of this node. Its leases and values are lost. Its files were moved to {Directory}")]
    private partial void LogGaveUp(string directory);

    [LoggerMessage(6003, LogLevel.Warning, "{Node} continues as the only voter, as requested by an operator. Other members are added when they are available")]
    private partial void LogRecovered(string node);

    [LoggerMessage(6004, LogLevel.Error, "Changing the voters or answering a request failed. It will be retried")]
    private partial void LogFailed(Exception exception);
}
