using Chirps.Consensus.Raft;
using Chirps.Simulation;

namespace Chirps.Tests.Raft;

/// <content>Fault injection: at random times, and targeted at leaders at critical moments.</content>
internal sealed partial class RaftWorld
{
    private readonly Dictionary<ulong, int> _cuts = Groups.ToDictionary(group => group, _ => 0);
    private SimulatedNode? _slowDisk;
    private SimulatedNode? _slowLink;

    /// <summary>Injects a fault at random after an action of a leader.</summary>
    public void Aim(SimulatedNode leader, ulong group, LeaderMoment moment)
    {
        if (!IsFaulty || moment == LeaderMoment.None)
        {
            return;
        }

        if (Faults.EagerChanges && moment is LeaderMoment.Elected or LeaderMoment.CommittedFirst)
        {
            At(Now, leader, () => ChangeVoters(leader, group), () => leader.IsUp);
        }

        if (_chance.NextDouble() < Faults.Aims.GetValueOrDefault(moment))
        {
            Record($"group {group}: {leader.Id} {moment}");
            At(Now + _chance.NextDuration(Faults.AimWithin), null, () => InjectFault(leader, group), () => IsFaulty && leader.IsUp);
        }
    }

    /// <summary>Returns the duration of a disk sync.</summary>
    public TimeSpan SyncTime(SimulatedNode node)
        => Faults.SyncTimes.ElementAtOrDefault(node.Number) + TimeSpan.FromMicroseconds(200 + _chance.Next(IsFaulty && node == _slowDisk ? 150_000 : 2_000));

    private TimeSpan ExtraDelay(SimulatedNode target)
    {
        if (!IsFaulty)
        {
            return TimeSpan.Zero;
        }

        if (Faults.Late > 0 && _chance.NextDouble() < Faults.Late)
        {
            return TimeSpan.FromMilliseconds(_chance.Next(1000));
        }

        return TimeSpan.FromMilliseconds(target == _slowLink ? _chance.Next(200) : 0);
    }

    private void ScheduleFaults()
    {
        Repeat(Faults.Crashes, 900, CrashSome);
        Repeat(Faults.Pauses, 1100, () => Pause(_chance.Pick(Nodes)));
        Repeat(Faults.Partitions, 1300, () => Cut(Groups, Nodes.Where(_ => _chance.Next(2) == 0)));
        Repeat(Faults.SlowDisks, 800, () => _slowDisk = _chance.Pick(Nodes));
        Repeat(Faults.SlowLinks, 800, () => _slowLink = _chance.Pick(Nodes));
        Repeat(Faults.Changes, 600, () => AskLeader(ChangeVoters));
        Repeat(Faults.Handovers, 600, () => AskLeader(static (leader, group) => leader.Resign(group)));
    }

    /// <summary>Sends a request to a leader. If there are two, it may be the former one.</summary>
    private void AskLeader(Action<SimulatedNode, ulong> ask)
    {
        var group = _chance.Pick(Groups);
        var leaders = Nodes.Where(node => node.IsUp && node.PausedUntil <= Now && node.Replicas[group].Core.Role == RaftRole.Leader).ToArray();
        if (leaders.Length > 0)
        {
            ask(_chance.Pick(leaders), group);
        }
    }

    private void Repeat(bool wanted, int milliseconds, Action fault)
    {
        if (wanted)
        {
            At(Now + TimeSpan.FromMilliseconds(200 + _chance.Next(milliseconds)), null, () =>
            {
                fault();
                Repeat(wanted, milliseconds, fault);
            }, () => IsFaulty);
        }
    }

    /// <summary>Isolates a leader together with a minority of followers, or crashes or pauses it alone.</summary>
    private void InjectFault(SimulatedNode leader, ulong group)
    {
        switch (_chance.Next(6))
        {
            case 0 when Faults.Crashes:
                Crash(leader);
                break;
            case 1 when Faults.Pauses:
                Pause(leader);
                break;
            default:
                var others = Nodes.Where(node => node != leader).ToArray();
                _chance.Shuffle(others.AsSpan());
                Cut([group], others.Take(_chance.Next(1 + _chance.Next((Nodes.Count + 1) / 2))).Prepend(leader));
                break;
        }
    }

    /// <summary>Crashes one node, or several at the same time.</summary>
    private void CrashSome()
    {
        do
        {
            Crash(_chance.Pick(Nodes));
        }
        while (_chance.Next(3) == 0);
    }

    private void Crash(SimulatedNode node)
    {
        if (!node.IsUp)
        {
            return;
        }

        Record($"{node.Id} crashes");
        node.Crash();
        At(Now + TimeSpan.FromMilliseconds(_chance.Next(_chance.Next(2) == 0 ? 100 : 1500)), null, () => Restart(node));
    }

    private void Pause(SimulatedNode node)
    {
        node.PausedUntil = Now + TimeSpan.FromMilliseconds(_chance.Next(1500));
        Record($"{node.Id} pauses until {node.PausedUntil}");
    }

    /// <summary>Partitions some nodes from the others for a while. Replaces the previous partition.</summary>
    private void Cut(IReadOnlyList<ulong> groups, IEnumerable<SimulatedNode> some)
    {
        var side = some.ToHashSet();
        var (inward, outward) = _chance.Next(6) switch { 0 => (true, false), 1 => (false, true), _ => (true, true) };
        var hears = inward ? "" : ", hears the others";
        var isHeard = outward ? "" : ", is heard by the others";
        Record($"cut off: {string.Join(',', side.Select(node => node.Id))}{hears}{isHeard}");
        var wayOut = Nodes.Where(side.Contains).SelectMany(_ => Nodes.Where(node => !side.Contains(node)), (inside, outside) => (Inside: inside.Number, Outside: outside.Number)).ToArray();
        var duration = Faults.Settings.Election * (1 + (6 * _chance.NextDouble()));
        foreach (var group in groups)
        {
            Heal(group);
            foreach (var (inside, outside) in wayOut)
            {
                if (outward)
                {
                    _networks[group].Cut(inside, outside);
                }

                if (inward)
                {
                    _networks[group].Cut(outside, inside);
                }
            }

            var cut = ++_cuts[group];
            At(Now + duration, null, () => Heal(group), () => IsFaulty && cut == _cuts[group]);
        }
    }

    private void Heal(ulong group)
    {
        _networks[group].Heal();
        _networks[group].Link = IsFaulty ? Faults.Link : SimLink.Healthy;
    }

    /// <summary>Proposes to add or remove one voter; sometimes two at once, which must be refused. Sometimes a node becomes a learner.</summary>
    private void ChangeVoters(SimulatedNode leader, ulong group)
    {
        var present = leader.Replicas[group].Core.Configuration;
        var next = Step(present);
        if (_chance.Next(8) == 0)
        {
            next = Step(next);
        }

        Record($"group {group}: {leader.Id} wants the voters {next}");
        leader.Change(group, next, _chance.Next(2) == 0 ? [_chance.Pick(Nodes).Id] : []);
    }

    private Configuration Step(Configuration present)
    {
        var subject = _chance.Pick(Nodes).Id;
        if (!present.Contains(subject))
        {
            return present.With(subject);
        }

        return present.Voters.Count > 1 ? present.Without(subject) : present;
    }
}
