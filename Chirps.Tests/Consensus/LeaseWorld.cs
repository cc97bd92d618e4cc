using Chirps.Consensus.Raft;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Simulation;

namespace Chirps.Tests.Consensus;

/// <summary>Simulates voters and processes that compete for a few leases, in virtual time and from one seed. Each has its own lease time, and its clock runs at a different speed.</summary>
internal sealed class LeaseWorld : EventWorld
{
    private const int LeaseSecondsMax = 4;

    private readonly Dictionary<string, (long Fence, SimulatedHolder Holder)> _held = [];

    public LeaseWorld(ulong seed)
        : base(seed)
    {
        Voters = [.. Enumerable.Range(0, 4).Select(number => new SimulatedVoter(this, number))];
        Holders = [.. Enumerable.Range(0, 4).Select(number => new SimulatedHolder(this, 10 + number))];
        foreach (var voter in Voters)
        {
            voter.Start();
        }
    }

    public IReadOnlyList<SimulatedVoter> Voters { get; }

    public IReadOnlyList<SimulatedHolder> Holders { get; }

    /// <summary>The number of leases granted so far.</summary>
    public int Grants { get; private set; }

    /// <summary>The number of revoked leases that were released without a confirmation.</summary>
    public int ForcedReleases { get; set; }

    /// <summary>Returns a clock that runs up to 1 % too fast or too slow, and starts at a random time.</summary>
    public Func<MeshInstant> Clock()
    {
        var (speed, offset) = (0.99 + (0.02 * Random.NextDouble()), Random.Next(1_000_000) * 1_000_000L);
        return () => new MeshInstant((long)(Now.Nanoseconds * speed) + offset);
    }

    public TimeSpan NewLeaseTime() => TimeSpan.FromSeconds(1 + Random.Next(LeaseSecondsMax));

    /// <summary>Checks a granted lease: no other process may still consider itself the holder by its own clock, and the fence must be higher than the last one.</summary>
    public void Granted(SimulatedHolder holder, string name, long fence)
    {
        Grants++;
        Record($"{holder.Number} holds {name} with {fence}");
        if (Holders.FirstOrDefault(other => other != holder && other.Holds(name)) is { } other)
        {
            throw new InvariantException($"{holder.Number} and {other.Number} both hold {name}");
        }

        if (_held.TryGetValue(name, out var last) && fence <= last.Fence)
        {
            throw new InvariantException($"{holder.Number} got {name} with fence {fence}, but {last.Holder.Number} had it before with {last.Fence}");
        }

        _held[name] = (fence, holder);
    }

    public void Play(TimeSpan faulty, TimeSpan calm)
    {
        ScheduleFaults();
        RunFor(faulty);
        Record("faults end");
        IsFaulty = false;
        Cut.Clear();
        foreach (var voter in Voters)
        {
            voter.Resume();
        }

        RunFor(TimeSpan.FromSeconds(10));
        var before = Grants;
        RunFor(calm);
        if (Grants < before + 5)
        {
            throw new InvariantException($"only {Grants - before} leases were granted within {calm.TotalSeconds} s without faults");
        }
    }

    /// <summary>Shuts the leader down.</summary>
    /// <returns>The time until another voter leads.</returns>
    public TimeSpan StopLeader() => ReplaceLeader(static leader => leader.Stop(TimeSpan.FromSeconds(10)));

    /// <summary>Loses all messages from voters to the leader, but none from it.</summary>
    /// <returns>The time until another voter leads.</returns>
    public TimeSpan CutRepliesToLeader() => ReplaceLeader(leader => Cut.UnionWith(Voters.Select(voter => (voter.Number, leader.Number))));

    private TimeSpan ReplaceLeader(Action<SimulatedVoter> fault)
    {
        IsFaulty = false;
        RunFor(TimeSpan.FromSeconds(5));
        var (leader, since) = (Voters.Single(static voter => voter.IsReady), Now);
        fault(leader);
        while (!Voters.Any(voter => voter != leader && voter.IsReady))
        {
            RunFor(TimeSpan.FromMilliseconds(1));
        }

        return Now - since;
    }

    /// <summary>Pauses one of two voters that the majority needs, because the third one is down.</summary>
    /// <returns>Whether the leader is ready right after the pause, without an election.</returns>
    public bool PauseNeededVoter(bool isLeader, TimeSpan time)
    {
        IsFaulty = false;
        RunFor(TimeSpan.FromSeconds(5));
        var leader = Voters.Single(static voter => voter.IsReady);
        var followers = Voters.Where(voter => voter != leader && leader.Core.Configuration.Contains(voter.Id)).ToArray();
        var term = leader.Core.Term;
        followers[0].Crash(TimeSpan.FromHours(1));
        RunFor(Random.NextDuration(TimeSpan.FromSeconds(2)));
        (isLeader ? leader : followers[1]).Pause(time);
        RunFor(time + TimeSpan.FromMilliseconds(50));
        return leader.IsReady && leader.Core.Term == term;
    }

    /// <summary>Stops one of three voters, and starts another one with an empty disk by mistake, then with its own again.</summary>
    /// <returns>Whether the two lead a group again.</returns>
    public bool MistakeDisk()
    {
        IsFaulty = false;
        Voters[3].Crash(TimeSpan.FromHours(1));
        RunFor(TimeSpan.FromSeconds(5));
        Voters[2].Crash(TimeSpan.FromHours(1));
        RunFor(TimeSpan.FromSeconds(5));
        var correct = Voters[1].LoseDisk();
        RunFor(TimeSpan.FromSeconds(5));
        correct();
        RunFor(TimeSpan.FromSeconds(10));
        return Voters.Any(static voter => voter.IsReady);
    }

    /// <summary>Stops nodes gracefully in a random order, without any other fault.</summary>
    /// <param name="count">How many of the four.</param>
    /// <param name="spread">The longest time between two signals.</param>
    /// <returns>The nodes that still run.</returns>
    public SimulatedVoter[] Leave(int count, TimeSpan spread)
    {
        IsFaulty = false;
        RunFor(TimeSpan.FromSeconds(3));
        foreach (var voter in Voters.OrderBy(_ => Random.Next(1000)).Take(count).ToArray())
        {
            voter.Leave(TimeSpan.FromHours(1));
            RunFor(Random.NextDuration(spread));
        }

        RunFor(TimeSpan.FromSeconds(5));
        return [.. Voters.Where(static voter => voter.IsUp)];
    }

    /// <summary>Starts stopped nodes in a random order.</summary>
    public void Restart(IEnumerable<SimulatedVoter> voters)
    {
        foreach (var voter in voters.OrderBy(_ => Random.Next(1000)).ToArray())
        {
            voter.Resume();
            RunFor(Random.NextDuration(TimeSpan.FromSeconds(2)));
        }
    }

    /// <summary>Cuts off one voter, destroys the disks of the others later, and recovers the group on the one that is behind.</summary>
    public void RecoverFromBehind()
    {
        IsFaulty = false;
        RunFor(TimeSpan.FromSeconds(3));
        Cut.UnionWith(Voters.SelectMany(static voter => new[] { (0, voter.Number), (voter.Number, 0) }));
        RunFor(TimeSpan.FromSeconds(8));
        foreach (var voter in Voters.Skip(1))
        {
            voter.LoseDisk();
        }

        RunFor(SessionExpiry.TimeoutFor(TimeSpan.FromSeconds(LeaseSecondsMax)));
        Voters[0].Recover();
        RunFor(TimeSpan.FromSeconds(1));
        Cut.Clear();
    }

    /// <summary>Whether leases are granted within the next seconds.</summary>
    public bool IsGranting()
    {
        var before = Grants;
        RunFor(TimeSpan.FromSeconds(10));
        return Grants > before;
    }

    private void ScheduleFaults()
    {
        Repeat(2500, () => Random.Pick(Voters).Crash(TimeSpan.FromMilliseconds(Random.Next(3000))));
        Repeat(4000, () => Random.Pick(Voters).Stop(TimeSpan.FromMilliseconds(Random.Next(1000))));
        Repeat(4000, () => Random.Pick(Voters).Leave(TimeSpan.FromMilliseconds(Random.Next(5000))));
        Repeat(2500, () => Random.Pick(Voters).Pause(TimeSpan.FromMilliseconds(Random.Next(4000))));
        Repeat(2000, () => Random.Pick(Holders).Pause(TimeSpan.FromMilliseconds(Random.Next(5000))));
        Repeat(4000, LoseDisk);
        Repeat(1000, () => Random.Pick(Voters).Revoke($"lease {Random.Next(2)}"));
        Repeat(2500, () => Partition([.. Voters.Select(static voter => voter.Number), .. Holders.Select(static holder => holder.Number)], millisecondsMax: 4000));
    }

    /// <summary>Deletes the disk of a voter, but only after the group has replaced the last one that lost its disk. Raft does not tolerate the loss of a majority.</summary>
    private void LoseDisk()
    {
        var leader = Voters.Where(static voter => voter.IsReady).MaxBy(static voter => voter.Core.Term);
        var present = Voters.Select(static voter => voter.Id).ToHashSet();
        if (leader is not null && leader.Core.Configuration.Voters.Count == 3 && leader.Core.Configuration.Voters.All(present.Contains)
            && Voters.All(voter => !leader.Core.Configuration.Contains(voter.Id) || (voter.IsUp && voter.Core.Commit + 1 >= leader.Core.Commit)))
        {
            Random.Pick(Voters).LoseDisk();
        }
    }

    /// <summary>Returns the members as the mesh reports them to a node: whether each is alive or stopping, and its disk.</summary>
    public MeshSnapshot MeshOf(SimulatedVoter self) => new(self.Id.Node, Voters.Select(static voter => voter.Member));

    public SimulatedVoter? Find(VoterId id) => Voters.FirstOrDefault(voter => voter.Id == id);

    public static MemberId NameOf(int number) => MemberId.Parse($"n{number}");
}
