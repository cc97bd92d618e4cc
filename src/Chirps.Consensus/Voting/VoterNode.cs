using System.Net;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Consensus.Voting;

/// <summary>Starts and stops this node's part in the group of voters, and passes each request to the class that answers it.</summary>
internal sealed class VoterNode : IAsyncDisposable
{
    private static readonly TimeSpan _closeTimeout = TimeSpan.FromSeconds(1);

    private readonly ConsensusNode _node;
    private readonly LocalReplica _replica;
    private readonly MeshObserver _observer;
    private readonly StepRunner _steps;
    private readonly VoterCore _core;
    private readonly INodeContext _mesh;
    private readonly bool _isNamed;
    private readonly LeaseServer _server;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _steering;
    private readonly Lazy<Task> _disposal;
    private Task? _handover;
    private object? _handoverGate;
    private volatile bool _isDisposed;

    public VoterNode(INodeContext mesh, ConsensusNode node, LocalReplica replica, MeshObserver observer, TimeProvider time, VotersRequired? required = null)
    {
        (_node, _replica, _observer) = (node, replica, observer);
        _disposal = new(StopAsync);
        var named = node.Options.Voters.Select(MemberId.Parse).ToArray();
        (_mesh, _isNamed) = (mesh, named.Contains(mesh.Self));
        if (_isNamed)
        {
            mesh.Qualify();
        }

        var seeds = new SeedElectors(mesh.Options.Mesh, Dns.GetHostAddressesAsync, time);
        Electorate FindElectors() => seeds.Find(mesh.Membership, _stopping.Token) with { Signer = observer.Signer };
        _core = new VoterCore(named, node.Options.ReplaceAfter, SessionExpiry.TimeoutFor(node.Options.LeaseTime), FindElectors);
        _steps = new StepRunner(node, _core, replica, observer, time, _stopping.Token);
        _server = new LeaseServer(node, time, _stopping.Token);
        foreach (var path in node.Disk.Replaced)
        {
            node.Log.LogFileReplaced(path);
        }

        replica.OpenStored();
        Health = new VoterHealth(node.Group, replica, _core.Founding, _isNamed, mesh, time, node.Log) { AreRequired = required is not null };

        // Accept requests only after the replica has started. Before that, this node would answer that it belongs to no group.
        node.Channel.Open(AnswerAsync);
        mesh.AddCheck(Health.Check);
        mesh.AddCheck(node.Setbacks.Check);
        mesh.AddCheck(node.FailingSchedules.Check);
        mesh.WatchDisk(node.Options.DataDirectory);
        mesh.OnLeaving(HandOverAsync);
        _steering = LoopGuard.RunAsync("Managing the voters", _ => SteerAsync(), node.Log.Logger, TimeProvider.System, _stopping.Token);
    }

    public VoterHealth Health { get; }

    /// <inheritdoc cref="Recovery.Found" />
    /// <returns>The reason if this is not possible; <see langword="null"/> on success.</returns>
    public async Task<string?> FoundAsync(CancellationToken cancellationToken)
    {
        if (_mesh.Options.Mesh.Seeds.AreInStore && !_mesh.Joined.IsCompletedSuccessfully)
        {
            return "this node has not joined its mesh yet, where a group of voters may exist. See what chirps status says about it";
        }

        return (await _steps.RunAsync(_core.Recovery.Found, cancellationToken).ConfigureAwait(false)).Refusal;
    }

    /// <inheritdoc cref="Recovery.Recover" />
    /// <returns>The reason if this is not possible; <see langword="null"/> on success.</returns>
    public async Task<string?> RecoverAsync(CancellationToken cancellationToken) => (await _steps.RunAsync(_core.Recovery.Recover, cancellationToken).ConfigureAwait(false)).Refusal;

    /// <summary>Tells the voters that the host is stopping. The leader then begins to move this node's seat, while the application finishes its work.</summary>
    public void BeginStop()
    {
        if (TryAdvance(StopPhase.Draining))
        {
            var notices = Handover.Notices(_observer.OwnNotice, _node.Group.Voters, _observer.Observe(_node.Group.Mesh.Own));
            _ = _node.Channel.SendAllAsync(notices, Step.LongPause, CancellationToken.None);
        }
    }

    /// <summary>Waits until the voters can do without this node. Later calls wait for the first one.</summary>
    /// <param name="cancellationToken">Ends the wait. The node then keeps its seat, like one that has crashed.</param>
    public Task HandOverAsync(CancellationToken cancellationToken) => LazyInitializer.EnsureInitialized(ref _handover, ref _handoverGate, () => LeaveAsync(cancellationToken));

    /// <summary>Every call waits until the voter's files are closed.</summary>
    public ValueTask DisposeAsync() => new(_disposal.Value);

    private async Task LeaveAsync(CancellationToken cancellationToken)
    {
        if (!TryAdvance(StopPhase.Drained))
        {
            return;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        limit.CancelAfter(Handover.Timeout);
        try
        {
            await _steps.RunAsync(_core.Handover.Leave, limit.Token).WaitAsync(limit.Token).ConfigureAwait(false);
            if (!_isNamed && DiskRules.Abandons(_node.Group.Voters, _observer.Observe(_node.Group.Mesh.Own)))
            {
                _node.Log.LogOnlyVoterStops();
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            if (_node.Group is { IsVoter: true, Voters.Count: > 1 })
            {
                _node.Log.LogSeatKept();
            }
        }
        catch (Exception exception)
        {
            _node.Log.LogFailed(exception);
        }
    }

    private async Task StopAsync()
    {
        if (_mesh.Standing.IsStarting && _node.Group.IsVoter)
        {
            // A host whose start has failed is disposed without a stop.
            await HandOverAsync(CancellationToken.None).ConfigureAwait(false);
        }

        _isDisposed = true;
        await ResignAsync().ConfigureAwait(false);
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _node.Channel.CloseAsync(_closeTimeout).ConfigureAwait(false);
        await _steering.ConfigureAwait(false);
        await _steps.DrainAsync().ConfigureAwait(false);
        await _replica.StopAsync().ConfigureAwait(false);
        _stopping.Dispose();
    }

    private bool TryAdvance(StopPhase phase) => !_isDisposed && _observer.TryAdvance(phase);

    private async Task SteerAsync()
    {
        await _steps.Thread;
        using var views = _observer.Watch(_stopping.Token);
        while (!_stopping.IsCancellationRequested)
        {
            var (changed, pause) = (_observer.Changed.Next, Step.LongPause);
            try
            {
                pause = (await _steps.RunAsync(Steer, _stopping.Token).ConfigureAwait(true)).Pause;
            }
            catch (Exception exception) when (_stopping.IsCancellationRequested || exception is ObjectDisposedException)
            {
                return; // the voter or the mesh node has stopped
            }
            catch (Exception exception)
            {
                _node.Log.LogFailed(exception);
            }

            // While the pool is blocked, a change takes effect only after the pause.
            await changed.WaitAsync(pause, _steps.Thread.Clock, _stopping.Token).ConfigureAwait(WorkThread.StayQuietly);
        }

        Step Steer(Situation situation)
        {
            if (situation.IsWanted || situation.Mesh.Group is not null)
            {
                ReplicaWarmUp.Start(_node.Log.Logger);
            }

            Health.Report(situation.IsStopping);
            return _core.Steer(situation);
        }
    }

    /// <summary>Starts on the node's thread, so it must not block.</summary>
    private async Task<Reply> AnswerAsync(VoterRequest? request) => request switch
    {
        IsBlankRequest => _node.Disk is { Origin.IsNone: true, Damage: null } && FoundingPlan.HasNoGroup(_node.Group.Mesh) ? new AcceptedReply() : DeclinedReply.Refused,
        LogEndRequest => await _replica.LogEndAsync(_stopping.Token).ConfigureAwait(false) is { } end ? end : DeclinedReply.Refused,
        LeaveRequest notice => await AnswerLeaveAsync(notice).ConfigureAwait(false),
        GroupRequest aboutGroup => await DecideAsync(aboutGroup).ConfigureAwait(WorkThread.IsCurrent),
        _ => _replica.Running is { } running ? await _server.AnswerAsync(running, request).ConfigureAwait(WorkThread.IsCurrent) : new NotLeaderReply(),
    };

    private async Task<Reply> AnswerLeaveAsync(LeaveRequest notice)
    {
        _observer.Record(notice);
        if (notice.Phase != StopPhase.Drained)
        {
            return new NotLeaderReply();
        }

        var read = await AnswerAsync(ReadRequest.Probe).ConfigureAwait(false);
        return read is ValueReply ? await DecideAsync(notice).ConfigureAwait(false) : read;
    }

    /// <summary>A request whose sender no longer waits is dropped.</summary>
    private async Task<Reply> DecideAsync(GroupRequest request)
    {
        using var timeout = new CancellationTokenSource(Step.RequestTimeout);
        return (await _steps.RunAsync(situation => _core.Answer(situation, request), timeout.Token).ConfigureAwait(WorkThread.IsCurrent)).Reply!;
    }

    /// <summary>Lets another voter lead. Pending requests are then answered with its name.</summary>
    private async Task ResignAsync()
    {
        var mesh = _observer.Observe(_node.Group.Mesh.Own);
        var hasSuccessor = _node.Group.Voters.Any(voter => voter != _replica.Self && mesh.Find(voter.Node) is { IsAlive: true, Stop: not StopPhase.Drained });
        if (_replica.Running is not { } running || !hasSuccessor)
        {
            return;
        }

        var resigning = running.Raft.ResignAsync(RunningReplica.Group);
        await ((Task)resigning.WaitAsync(_closeTimeout)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // If no voter took over in time, the answer is Busy, and a client would ask this node again.
        if (resigning.IsCompleted && await resigning.ConfigureAwait(false) is { Kind: AnswerKind.NotLeader } next)
        {
            _server.Successor = next;
        }
    }
}
