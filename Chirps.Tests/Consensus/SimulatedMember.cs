using Chirps.Consensus.Raft;
using Chirps.Consensus.Voting;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Node.Raft;

namespace Chirps.Tests.Consensus;

/// <summary>A node that runs the real <see cref="VoterCore"/>. It takes the place of <see cref="VoterNode"/> and <see cref="StepRunner"/>.</summary>
internal sealed partial class SimulatedMember(GroupWorld world, int number, Electorate electorate)
{
    private VoterCore _core = null!;
    private SimulatedGossip _gossip = null!;
    private LeaveRequest _notice = new(LeaseWorld.NameOf(number), default, StopPhase.None);
    private VoterView? _published;
    private long _version;
    private long _round;
    private bool _isSteering;
    private bool _hasChanged;

    public int Number => number;

    public MemberId Name => _notice.Node;

    public SimulatedGroupDisk Disk { get; private set; } = new(new VoterId(LeaseWorld.NameOf(number), 1));

    public bool IsUp { get; private set; }

    /// <summary>Whether the disk ends with the process.</summary>
    public bool IsTemporary { get; set; }

    /// <summary>Whether it has not qualified.</summary>
    public bool IsNew { get; set; }

    /// <summary>Whether this process knows that another one has its name, and must yield.</summary>
    public bool IsSuperseded { get; set; }

    /// <summary>Starts a process with this name and a copy of the disk. It can send, but messages for the name reach the original.</summary>
    public SimulatedMember Clone()
    {
        var clone = new SimulatedMember(world, number, electorate) { Disk = Disk.Copy() };
        clone.Start();
        return clone;
    }

    public void Damage()
    {
        Crash();
        Disk.IsDamaged = !Disk.Origin.IsNone;
    }

    /// <summary>A sync fails: the replica ends, and the process continues.</summary>
    public void FailDisk() => (Raft, _fault) = (null, VoterFault.Failed);

    public void Start()
    {
        if (IsUp)
        {
            return;
        }

        world.Record($"{Disk.Id} starts");
        MemberId[] named = electorate.IsNamed ? [.. electorate.Electors.Select(static elector => elector.Node)] : [];
        _core = new VoterCore(named, GroupWorld.ReplaceAfter, GroupWorld.SessionTimeout, () => electorate);
        _notice = new LeaveRequest(Name, new Generation(_notice.Generation.Value + 1), StopPhase.None);
        (IsUp, _gossip, _published) = (true, new SimulatedGossip(world), null);
        OpenStored();
        After(world.Random.NextDuration(SimulatedGossip.Interval), Tick);
        Steer();
    }

    public void Crash()
    {
        world.Record($"{Disk.Id} ends");
        (IsUp, Raft) = (false, null);
        if (IsTemporary)
        {
            Disk = Disk.Replace();
        }
    }

    public void LoseDisk()
    {
        Crash();
        Disk = Disk.Replace();
    }

    /// <summary>Stops gracefully, after the application has finished its work.</summary>
    public void Stop(TimeSpan work)
    {
        if (!IsUp || _notice.Phase != StopPhase.None)
        {
            return;
        }

        world.Record($"{Disk.Id} begins to stop");
        Advance(StopPhase.Draining);
        Run(static situation => new Step.Ask(Handover.Notices(situation.Notice, situation.Voters, situation.Mesh), Step.LongPause, static (_, _) => new Step.Done()), static _ => { });
        After(work + Handover.Timeout, Exit);
        After(work, () =>
        {
            Advance(StopPhase.Drained);
            Run(_core.Handover.Leave, _ => Exit());
        });

        void Advance(StopPhase phase)
        {
            _notice = _notice with { Phase = phase };
            _gossip.Record(_notice);
            Wake();
        }

        void Exit()
        {
            Gossip(hasLeft: true);
            Crash();
        }
    }

    /// <summary>Runs <c>chirps leases recover</c>.</summary>
    public void Recover() => Run(_core.Recovery.Recover, done => world.Record($"recover on {Name}: {done.Refusal ?? "done"}"));

    /// <summary>Runs <c>chirps leases found</c>.</summary>
    public void Found() => Run(_core.Recovery.Found, done => world.Record($"found on {Name}: {done.Refusal ?? "done"}"));

    /// <summary>Runs an action later, if this process still runs then.</summary>
    private void After(TimeSpan time, Action action)
    {
        var process = _core;
        world.After(time, action, () => IsUp && _core == process);
    }

    private void Send(SimulatedMember to, Action arrive)
    {
        if (to == this)
        {
            After(TimeSpan.Zero, arrive);
        }
        else
        {
            world.Send(number, to.Number, () => to.After(TimeSpan.Zero, arrive));
        }
    }

    /// <summary>Besides gossip, the work of an application: it writes and renews.</summary>
    private void Tick()
    {
        Gossip(hasLeft: false);
        Raft?.TryPropose(new byte[1], out _);
        Read(static _ => { });
        After(SimulatedGossip.Interval, Tick);
    }

    private void Gossip(bool hasLeft)
    {
        var news = new SimulatedGossip.News(++_version, _notice.Generation, _published!, hasLeft);
        foreach (var other in world.Members.Where(other => other.Name != Name))
        {
            Send(other, () =>
            {
                if (other._gossip.Hear(news))
                {
                    other.Wake();
                }
            });
        }
    }

    private void Steer()
    {
        (_isSteering, _hasChanged) = (true, false);
        Run(_core.Steer, done =>
        {
            _isSteering = false;
            SteerAfter(_hasChanged ? TimeSpan.Zero : done.Pause);
        });
    }

    private void Wake()
    {
        _hasChanged = true;
        if (!_isSteering)
        {
            SteerAfter(TimeSpan.Zero);
        }
    }

    private void SteerAfter(TimeSpan pause)
    {
        var (round, process) = (++_round, _core);
        world.After(pause, Steer, () => IsUp && _core == process && _round == round);
    }

    private void Run(Func<Situation, Step> decide, Action<Step.Done> end)
    {
        if (Refresh() is not { } situation)
        {
            return;
        }

        var step = decide(situation);
        if (step.Effect is { } effect)
        {
            Apply(effect);
            Refresh();
        }

        switch (step)
        {
            case Step.Ask ask when IsUp:
                Ask(ask, replies => Run(later => ask.Then(later, replies), end));
                break;
            case Step.Wait wait:
                After(wait.Time, () => Run(wait.Then, end));
                break;
            case Step.Done done when IsUp:
                end(done);
                break;
        }
    }

    /// <returns>The situation; <see langword="null"/> if the process has ended.</returns>
    private Situation? Refresh()
    {
        if (!IsUp)
        {
            return null;
        }

        var report = Report();
        var own = Disk.IsDamaged ? VoterView.OfDamaged(Name, Disk.Remembered) : VoterView.Of(Disk.Id, Disk.Origin, Disk.Remembered, report?.Committed) with { Fault = _fault };
        var mesh = _gossip.Observe(own, _notice.Generation);
        var situation = new Situation(world.Now, world.TimeOfDay(), world.Random.NextUInt64(), mesh, _notice)
        {
            IsWanted = true,
            Remembered = Disk.Remembered,
            IsRecovering = Disk.IsRecovering && !Disk.IsDamaged,
            IsSuperseded = IsSuperseded,
            IsSuspended = _isSuspended,
            HasReplica = Raft is not null,
            Replica = report,
        };
        if (Recovery.Repair(situation) is { } repair)
        {
            Apply(repair);
            return Refresh();
        }

        Disk.Remembered = mesh.ToRemember(Disk.Remembered);
        situation = situation with { Remembered = Disk.Remembered };
        var view = _core.ToPublish(situation);
        if (view != _published)
        {
            _published = VoterView.Decode(view.Encode());
            world.Record($"publishes {_published!.Encode()}");
            Gossip(hasLeft: false);
            Wake();
        }

        return situation;
    }

    private void Ask(Step.Ask ask, Action<Reply[]> then)
    {
        var (replies, process, isOver) = (new Reply?[ask.Requests.Count], _core, false);
        After(replies.Length == 0 ? TimeSpan.Zero : ask.Timeout, End);
        foreach (var (index, (node, request)) in ask.Requests.Index())
        {
            var other = world.Find(node);
            Send(other, () => other.Answer(request, reply => other.Send(this, () =>
            {
                replies[index] ??= reply;
                if (Array.TrueForAll(replies, static one => one is not null))
                {
                    End();
                }
            })));
        }

        void End()
        {
            if (!isOver && _core == process)
            {
                isOver = true;
                then([.. replies.Select(static reply => reply ?? new NoReply(RaftOutcome.DeadlinePassed))]);
            }
        }
    }

    private void Answer(VoterRequest request, Action<Reply> answer)
    {
        if (request is LeaveRequest notice && _gossip.Record(notice))
        {
            Wake();
        }

        switch (request)
        {
            case LogEndRequest when Disk.IsDamaged:
                answer(new LogEndReply(0, 0));
                break;
            case LogEndRequest:
                answer(Report() is { } report ? report.LogEnd : DeclinedReply.Refused);
                break;
            case LeaveRequest { Phase: StopPhase.Draining }:
                answer(new NotLeaderReply());
                break;
            case LeaveRequest leave:
                Read(read => Run(situation => read is ValueReply ? _core.Answer(situation, leave) : new Step.Done(Reply: read), done => answer(done.Reply!)));
                break;
            case GroupRequest aboutGroup:
                Run(situation => _core.Answer(situation, aboutGroup), done => answer(done.Reply!));
                break;
            default:
                Read(answer);
                break;
        }
    }
}
