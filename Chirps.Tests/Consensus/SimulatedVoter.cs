using Chirps.Consensus;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Storage;
using Chirps.Consensus.Voting;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Tests.Consensus;

/// <summary>A simulated voter: the real <see cref="RaftCore"/>, <see cref="SessionExpiry"/>, <see cref="Admission"/> and <see cref="VoterPlan"/> with a simulated disk and network.</summary>
internal sealed class SimulatedVoter(LeaseWorld world, int number)
{
    private static readonly RaftSettings _settings = new() { Heartbeat = TimeSpan.FromMilliseconds(200), Election = TimeSpan.FromMilliseconds(600) };

    private readonly Func<MeshInstant> _clock = world.Clock();
    private readonly VoterPlan _plan = new([], TimeSpan.FromSeconds(30));
    private readonly Dictionary<ulong, (ulong Term, Action<CommandResult?> Answer)> _proposals = [];
    private readonly Dictionary<ulong, Action<ConsensusState?>> _reads = [];
    private readonly List<(ulong Index, Action<ConsensusState?> Read)> _confirmed = [];
    private readonly List<(string Name, Func<ConsensusState, bool> Snapshot)> _waiting = [];
    private GroupImage _disk = new();
    private SessionExpiry _keeper = null!;
    private Admission _admission = null!;
    private ConsensusState _state = null!;
    private ulong _applied;
    private uint _disks = 1;
    private int _starts;
    private ulong _read;
    private MeshInstant _pausedUntil;
    private MeshInstant _storedAt;
    private MeshInstant? _leavingSince;
    private bool _hasLeft;
    private bool _isReleased;
    private bool _isRecovering;

    public int Number => number;

    public VoterId Id => new(LeaseWorld.NameOf(number), _disks);

    public bool IsUp { get; private set; }

    public RaftCore Core { get; private set; } = null!;

    public bool IsReady => IsUp && Core.IsReady;

    /// <summary>This voter as the mesh reports it.</summary>
    public Participant Member => new(Id.Node, IsUp ? MemberStatus.Alive : DownStatus, TimeSpan.Zero, new VoterView(Id))
    {
        Stop = _leavingSince is null ? StopPhase.None : StopPhase.Drained,
        StoppingFor = world.Now - (_leavingSince ?? world.Now),
    };

    private MemberStatus DownStatus => _hasLeft ? MemberStatus.Left : MemberStatus.Dead;

    /// <summary>Starts the process from its disk. The first three voters form the initial group.</summary>
    public void Start()
    {
        (IsUp, _hasLeft, _isReleased) = (true, false, false);
        var initial = _disks == 1 && number < 3 ? new Configuration(Enumerable.Range(0, 3).Select(static one => new VoterId(LeaseWorld.NameOf(one), 1))) : Configuration.None;
        Core = new RaftCore(Id, _settings, _disk.Hard, _disk.ToLog(initial), world.Random.Split($"{Id} {_starts}"), _clock());
        (_state, _keeper) = (new ConsensusState(), new SessionExpiry(world.NewLeaseTime()));
        (_admission, _applied) = (new Admission(Usage.Max(valueBytes: 0)), 0);
        Tick(_starts);
    }

    public void Resume()
    {
        _pausedUntil = world.Now;
        if (!IsUp)
        {
            Start();
        }
    }

    public void Crash(TimeSpan time)
    {
        if (IsUp)
        {
            world.Record($"{Id} crashes");
            (IsUp, _leavingSince) = (false, null);
            _starts++;
            _proposals.Clear();
            _reads.Clear();
            _confirmed.Clear();
            _waiting.Clear();
            world.After(time, Resume, () => !IsUp);
        }
    }

    /// <summary>Shuts down. A leader hands over first.</summary>
    public void Stop(TimeSpan time)
    {
        var starts = _starts;
        Run(() => Core.TryResign(_clock()));
        world.After(TimeSpan.FromMilliseconds(50), () => Crash(time), () => starts == _starts);
    }

    /// <summary>Shuts down gracefully: asks the others until a leader releases it, like the real node.</summary>
    public void Leave(TimeSpan time)
    {
        if (!IsUp || _leavingSince is not null)
        {
            return;
        }

        world.Record($"{Id} begins to leave");
        var (starts, since) = (_starts, world.Now);
        _leavingSince = since;
        Ask();

        void Ask()
        {
            if (!VoterPlan.NeedsLeaderToStop(Core.Configuration.Voters.Count > 0 ? Core.Configuration.Voters : [Id], world.MeshOf(this)) || world.Now - since > TimeSpan.FromSeconds(10))
            {
                Exit();
                return;
            }

            foreach (var voter in world.Voters)
            {
                world.Send(number, voter.Number, () => voter.Run(() => voter.Release(this, () => world.Send(voter.Number, number, Exit))));
            }

            world.After(TimeSpan.FromMilliseconds(25), Ask, () => starts == _starts);
        }

        void Exit()
        {
            if (starts == _starts)
            {
                _hasLeft = true;
                Crash(time);
            }
        }
    }

    /// <summary>Continues as the only voter. As on the real node, renewals get no answer until the fences are raised, so no holder uses a lease.</summary>
    public void Recover()
    {
        Crash(TimeSpan.Zero);
        Start();
        _isRecovering = true;
        Run(() => Core.TakeOver(_clock()));
        world.After(TimeSpan.FromMilliseconds(100), () => Run(() => Propose(new RaiseCommand(_state.Revision + RecoveryPlan.RevisionGap), _ => _isRecovering = false)));
    }

    /// <summary>Restarts the process with an empty disk.</summary>
    /// <returns>Restarts it with the former disk.</returns>
    public Action LoseDisk()
    {
        var (disk, number) = (_disk, _disks);
        RestartWith(new GroupImage(), number + 1);
        return () => RestartWith(disk, number);
    }

    private void RestartWith(GroupImage disk, uint number)
    {
        Crash(TimeSpan.FromMilliseconds(100));
        (_disk, _disks) = (disk, number);
        world.Record($"{Id} has this disk now");
    }

    public void Pause(TimeSpan time)
    {
        _pausedUntil = world.Now + time;
        world.Record($"{Id} pauses for {time.TotalSeconds:F1} s");
    }

    /// <summary>Runs an action in this process, after the pause if it is paused. A crash discards the action.</summary>
    public void Run(Action action)
    {
        var starts = _starts;
        if (world.Now < _pausedUntil)
        {
            world.At(_pausedUntil, () => Run(action), () => IsUp && starts == _starts);
        }
        else if (IsUp)
        {
            action();
            Settle();
        }
    }

    /// <summary>Answers a renewal like the real node, see <see cref="RenewRequest"/>.</summary>
    /// <param name="session">The session.</param>
    /// <param name="answer">Gets the revoked attempts; <see langword="null"/> if the session was not renewed.</param>
    public void Renew(Guid session, Action<IReadOnlyList<long>?> answer)
    {
        if (!_keeper.TryRenew(_clock(), session))
        {
            answer(null);
        }
        else
        {
            Read(state => answer(state?.Has(session) == true ? [.. state.RevokedOf(session).Select(static lease => lease.Attempt)] : null));
        }
    }

    /// <summary>Revokes a lease, if this voter leads.</summary>
    public void Revoke(string name) => Run(() => Propose(new RevokeCommand(name, _state.HolderOf(name).Fence), static _ => { }));

    /// <summary>Handles <see cref="AcquireRequest"/>, and answers when the lease is granted.</summary>
    public void Acquire(AcquireCommand command, Action<CommandResult?> answer) => Propose(command, result =>
    {
        if (result is { Code: (int)StateCode.Waiting })
        {
            _waiting.Add((command.Name, state =>
            {
                var status = state.StatusOf(command.Name, command.Session, command.Attempt);
                return status.Code != (int)StateCode.Waiting && Tell(answer, status);
            }
            ));
        }
        else
        {
            answer(result);
        }
    });

    public void Propose(StateCommand command, Action<CommandResult?> answer)
    {
        if (Core.Role == RaftRole.Leader && _admission.Check(command, Core, _state, _applied) is { } reply)
        {
            answer(reply is AttemptReply attempt ? new CommandResult((int)attempt.Status, attempt.Fence) : null);
        }
        else if (Core.TryPropose(command.Encode(), out var index))
        {
            _admission.Proposed(command, _state, index);
            _proposals[index] = (Core.Term, answer);
        }
        else
        {
            answer(null);
        }
    }

    private static bool Tell(Action<CommandResult?> answer, CommandResult result)
    {
        answer(result);
        return true;
    }

    /// <summary>Answers a <see cref="LeaveRequest"/>, if the node can stop.</summary>
    private void Release(SimulatedVoter leaving, Action released) => Read(state =>
    {
        if (state is not null && Core.IsSettled && leaving._leavingSince is not null && _plan.MayStop(leaving.Id.Node, Core.Configuration.Voters, world.MeshOf(this)))
        {
            _isReleased |= leaving == this;
            released();
        }
    });

    private void Read(Action<ConsensusState?> read)
    {
        _read++;
        if (!_isRecovering && Core.TryRead(_read))
        {
            _reads[_read] = read;
        }
        else
        {
            read(null);
        }
    }

    private void Tick(int starts)
    {
        if (IsUp && starts == _starts)
        {
            Run(static () => { });
            world.After(TimeSpan.FromMilliseconds(10), () => Tick(starts));
        }
    }

    private void Settle()
    {
        var now = _clock();
        Core.Advance(now);
        _keeper.Advance(now, Core, _state);
        Steer();
        Core.Flush(now);
        while (Core.TryTakeMessage(out var outbound))
        {
            Send(outbound);
        }

        if (Core.TakePersist() is { } request)
        {
            var starts = _starts;
            _storedAt = MeshInstant.Max(_storedAt, world.Now + TimeSpan.FromMicroseconds(100 + world.Random.Next(3000)));
            world.At(_storedAt, () => Stored(request), () => IsUp && starts == _starts);
        }

        Apply();
    }

    private void Steer()
    {
        if (!Core.IsReady || _isReleased || world.Random.Next(20) != 0)
        {
            return;
        }

        var (now, mesh) = (_clock(), world.MeshOf(this));
        var joining = _plan.Joining(Core.Configuration.Voters, mesh);
        Core.SetLearners(now, joining);
        if (_plan.Next(Core.Configuration.Voters, Core.ActiveVoters, joining.All(learner => Core.HasCaughtUp(now, learner)), mesh) is { } step)
        {
            var next = step.Joins ? Core.Configuration.With(step.Voter) : Core.Configuration.Without(step.Voter);
            if (Core.TryChange(next, out _))
            {
                world.Record($"{Id} wants the voters {next}");
            }
        }
    }

    private void Stored(PersistRequest request)
    {
        _disk.Hard = request.Hard ?? _disk.Hard;
        foreach (var entry in request.Entries)
        {
            _disk.Take(entry);
        }

        Run(() =>
        {
            Core.Persisted(_clock(), request);
            foreach (var outbound in request.MessagesAfterPersist)
            {
                Send(outbound);
            }
        });
    }

    private void Send(Outbound outbound)
    {
        var from = Id;
        world.Send(number, int.Parse(outbound.To.Node.ToString()[1..], null), ()
            => world.Find(outbound.To)?.Run(() => world.Find(outbound.To)?.Core.Receive(world.Find(outbound.To)!._clock(), from, outbound.Message)));
    }

    private void Apply()
    {
        foreach (var entry in Core.TakeCommitted())
        {
            var result = entry.Kind == EntryKind.Command ? _state.Apply(entry.Data) : default;
            _applied = entry.Index;
            if (_proposals.Remove(entry.Index, out var proposal))
            {
                proposal.Answer(proposal.Term == entry.Term ? result : null);
            }

            _waiting.RemoveAll(one => one.Snapshot(_state));
        }

        while (Core.TryTakeRead(out var outcome))
        {
            if (_reads.Remove(outcome.Id, out var read))
            {
                if (outcome.IsConfirmed)
                {
                    _confirmed.Add((outcome.Index, read));
                }
                else
                {
                    read(null);
                }
            }
        }

        _confirmed.ForEach(one => one.Read(_state));
        _confirmed.Clear();
    }
}
