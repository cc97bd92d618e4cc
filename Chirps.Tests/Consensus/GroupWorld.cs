using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Simulation;

namespace Chirps.Tests.Consensus;

/// <summary>Five empty nodes that need a group of voters. The first three are the seeds or the named voters.</summary>
internal sealed class GroupWorld : EventWorld
{
    public static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan SessionTimeout = SessionExpiry.TimeoutFor(LeaseTime);
    public static readonly TimeSpan ReplaceAfter = TimeSpan.FromSeconds(2);

    /// <summary>For each group that has served, until when a holder relies on it.</summary>
    private readonly Dictionary<Origin, MeshInstant> _grantedUntil = [];

    private (ulong Index, Configuration Voters) _committed = (0, Configuration.None);

    public GroupWorld(ulong seed, bool areNamed)
        : base(seed)
    {
        IsFaulty = false;
        var order = Random.Next(3); // each seed lists itself first, or the next one, or all have the same list
        Members = [.. Enumerable.Range(0, 5).Select(number => new SimulatedMember(this, number, Electors(number) with { IsNamed = areNamed }))];
        foreach (var member in Members)
        {
            After(Random.NextDuration(LeaseTime), member.Start);
        }

        Electorate Electors(int own) => Electorate.OfNamed(Enumerable.Range(0, 3).OrderByDescending(number => order < 2 && number == (own + order) % 3).Select(LeaseWorld.NameOf));
    }

    public IReadOnlyList<SimulatedMember> Members { get; }

    /// <summary>Every group that was founded or recovered.</summary>
    public HashSet<Origin> Groups { get; } = [];

    /// <summary>Whether a group has served while a lease of another one could still be held.</summary>
    public bool HasGrantedTwice { get; private set; }

    public SimulatedMember? Leader => Members.Where(static member => member.Raft is { IsSettled: true }).MaxBy(static member => member.Raft!.Term);

    public SimulatedMember[] Voters => [.. Members.Where(member => Leader?.Raft!.Configuration.Contains(member.Disk.Id) == true)];

    public SimulatedMember Find(MemberId node) => Members.First(member => member.Name == node);

    public T[] Shuffle<T>(IEnumerable<T> items) => [.. items.OrderBy(_ => Random.NextUInt64())];

    /// <summary>Reads a clock that is up to a minute ahead, so that a later claim can have the higher rank.</summary>
    public DateTimeOffset TimeOfDay() => DateTimeOffset.UnixEpoch + (Now - MeshInstant.Zero) + Random.NextDuration(TimeSpan.FromMinutes(1));

    public bool CrashesAfter(Effect effect) => effect is Effect.Recover ? Random.Next(4) == 0 : IsFaulty && Random.Next(20) == 0;

    public void Began(SimulatedMember founder)
    {
        Record($"{founder.Disk.Id} BEGINS the group {founder.Disk.Origin}");
        Groups.Add(founder.Disk.Origin);
    }

    public void Committed(RaftCore raft)
    {
        if (raft.Commit > _committed.Index)
        {
            _committed = (raft.Commit, raft.CommittedConfiguration);
        }
    }

    public void Retires(SimulatedGroupDisk disk)
    {
        if (Groups.Count == 1 && (!disk.IsDamaged || _committed.Voters.Contains(disk.Id)))
        {
            throw new InvariantException($"{disk.Id} moves files aside that the only group may need");
        }
    }

    /// <summary>Chooses the members whose disks last, and makes the others temporary.</summary>
    public SimulatedMember[] KeepLasting(int count)
    {
        var members = Shuffle(Members);
        Array.ForEach(members[count..], static member => member.IsTemporary = true);
        return members[..count];
    }

    public void Served(SimulatedMember leader, MeshInstant askedAt)
    {
        _grantedUntil[leader.Disk.Origin] = askedAt + LeaseTime;
        if (!HasGrantedTwice && _grantedUntil.Values.Count(until => until > Now) > 1)
        {
            Record($"{leader.Disk.Id} serves BESIDE another group");
            HasGrantedTwice = true;
        }
    }

    /// <summary>Loses, delays and repeats messages, splits the network, and crashes and stops nodes. Afterwards, the network works again.</summary>
    public void RunWithFaults(TimeSpan time, bool losesDisks = false, bool damagesDisks = false)
    {
        IsFaulty = true;
        CutLinks();
        Repeat(6000, CutLinks);
        Repeat(6000, () => Partition([.. Members.Select(static member => member.Number)], millisecondsMax: 8000));
        Repeat(4000, () => Random.Pick(Members).Crash());
        Repeat(4000, () => Random.Pick(Members).Stop(Random.NextDuration(LeaseTime)));
        Repeat(1500, StartAll);
        if (losesDisks)
        {
            Repeat(4000, () => Random.Pick(Members).LoseDisk());
        }

        if (damagesDisks)
        {
            Repeat(8000, () => Random.Pick(Members).Damage());
        }

        RunFor(time);
        Heal();
    }

    public void Isolate(SimulatedMember member) => Cut.UnionWith(Members.SelectMany(other => new[] { (member.Number, other.Number), (other.Number, member.Number) }));

    public void Heal()
    {
        Record("faults end");
        IsFaulty = false;
        Cut.Clear();
    }

    public void StartAll() => Members.ToList().ForEach(static member => member.Start());

    /// <summary>Keeps all nodes running until one group has that many voters, and every node remembers them.</summary>
    /// <returns>Whether that has happened in time.</returns>
    public bool TrySettle(int voters = 3) => TryRunUntil(() =>
    {
        StartAll();
        return Voters.Length == voters && Members.All(member
            => !member.Disk.IsDamaged && member.Disk.Remembered?.Origin == Leader!.Disk.Origin && member.Disk.Remembered.Voters.SequenceEqual(Leader.Raft!.Configuration.Voters));
    });

    public void Settle(int voters = 3)
    {
        if (!TrySettle(voters) || !Serves())
        {
            throw new InvariantException($"the nodes have not agreed on one working group of {voters} voters");
        }
    }

    /// <summary>Whether a group answers a new request in time.</summary>
    public bool Serves()
    {
        var now = Now;
        return TryRunUntil(() => _grantedUntil.Values.Any(until => until > now + LeaseTime));
    }

    /// <summary>Runs both commands of an operator on each node in turn, and leaves it to the nodes to refuse them.</summary>
    public void TryCommands()
    {
        foreach (var member in Shuffle(Members))
        {
            foreach (var command in new Action[] { member.Found, member.Recover })
            {
                var before = Groups.Count;
                command();
                RunFor(SessionTimeout * 3);
                if (Groups.Count > before)
                {
                    return;
                }
            }
        }
    }

    private bool TryRunUntil(Func<bool> condition)
    {
        for (var end = Now + TimeSpan.FromSeconds(30); Now < end;)
        {
            RunFor(SimulatedGossip.Interval);
            if (condition())
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Unlike a partition, this leaves nodes that reach two others which do not reach each other.</summary>
    private void CutLinks()
    {
        var links = Members.SelectMany(_ => Members, static (one, other) => (From: one.Number, To: other.Number)).Where(link => link.From < link.To && Random.Next(3) == 0).ToArray();
        Cut.Clear();
        Cut.UnionWith(links.Concat(links.Select(static link => (link.To, link.From))));
        Record($"cut links: {string.Join(' ', links)}");
    }
}
