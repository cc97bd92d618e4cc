using Chirps.Consensus.Raft;
using Chirps.Engine.Time;
using Chirps.Simulation;

namespace Chirps.Tests.Raft;

/// <summary>Actions of a leader after which a fault may be injected.</summary>
internal enum LeaderMoment
{
    None,
    Elected,
    Appended,
    ChangedVoters,

    /// <summary>The first commit after its election.</summary>
    CommittedFirst,
}

/// <summary>
/// The size and the faults of a run. Each kind of fault is enabled at random, because faults that always occur together hide each other (Groce et
/// al., "Swarm Testing", 2012).
/// </summary>
internal sealed record RaftFaults
{
    public required SimLink Link { get; init; }

    /// <summary>Fraction of the messages that are delayed by up to a second, possibly into another term.</summary>
    public double Late { get; init; }

    public bool Crashes { get; init; }

    public bool Pauses { get; init; }

    public bool Partitions { get; init; }

    public bool Changes { get; init; }

    /// <summary>Whether each new leader is asked at once to change the voters.</summary>
    public bool EagerChanges { get; init; }

    /// <summary>Whether leaders hand over to other voters.</summary>
    public bool Handovers { get; init; }

    /// <summary>Whether syncs of one disk are slow for a while.</summary>
    public bool SlowDisks { get; init; }

    /// <summary>What every sync takes in addition, for the first nodes. Unlike the faults, it never ends.</summary>
    public IReadOnlyList<TimeSpan> SyncTimes { get; init; } = [];

    /// <summary>Whether messages to one node are slow for a while.</summary>
    public bool SlowLinks { get; init; }

    /// <summary>Whether snapshots may arrive damaged.</summary>
    public bool BadSnapshots { get; init; }

    /// <summary>The probability of a fault after each <see cref="LeaderMoment"/>.</summary>
    public IReadOnlyDictionary<LeaderMoment, double> Aims { get; init; } = new Dictionary<LeaderMoment, double>();

    /// <summary>The maximum time between that moment and the fault.</summary>
    public TimeSpan AimWithin { get; init; }

    public int Nodes { get; init; } = 3;

    /// <summary>The initial number of voters.</summary>
    public int Voters { get; init; } = 3;

    public RaftSettings Settings { get; init; } = new();

    /// <summary>Number of applied entries after which a replica stores a snapshot.</summary>
    public ulong CompactEvery { get; init; } = 25;

    /// <summary>Number of entries that are kept before a snapshot.</summary>
    public int Kept { get; init; } = 5;

    public static RaftFaults Draw(SeededRandom random)
    {
        var nodes = random.Pick<int>([3, 4, 4, 5]);
        var changes = Coin(random);
        var hunt = random.Next(3) > 0 ? 1.0 : 0;
        return new RaftFaults
        {
            Link = SimLink.Healthy with
            {
                Loss = Coin(random) ? random.NextDouble() * 0.2 : 0,
                Jitter = TimeSpan.FromMilliseconds(Coin(random) ? 2 + random.Next(60) : 2),
                Duplication = Coin(random) ? random.NextDouble() * 0.2 : 0,
            },
            Late = Coin(random) ? 0.05 : 0,
            Crashes = Coin(random),
            Pauses = Coin(random),
            Partitions = Coin(random),
            Changes = changes,
            EagerChanges = changes && random.Next(3) > 0,
            SlowDisks = Coin(random),
            SlowLinks = Coin(random),
            BadSnapshots = Coin(random),
            Aims = new Dictionary<LeaderMoment, double>
            {
                [LeaderMoment.Elected] = hunt * random.Next(3) / 2,
                [LeaderMoment.Appended] = hunt * random.Next(2) / 20,
                [LeaderMoment.ChangedVoters] = hunt * random.Next(3) / 2,
                [LeaderMoment.CommittedFirst] = hunt * random.Next(3) / 2,
            },
            AimWithin = TimeSpan.FromMilliseconds(random.Pick<int>([0, 0, 0, 3, 30])),
            Nodes = nodes,
            Voters = changes && Coin(random) ? nodes / 2 * 2 : nodes,
            Settings = new RaftSettings
            {
                Heartbeat = TimeSpan.FromMilliseconds(60),
                Election = TimeSpan.FromMilliseconds(random.Pick<int>([150, 150, 300])),
                SnapshotRetry = TimeSpan.FromMilliseconds(random.Pick<int>([100, 1000])),
                AppendBytes = random.Pick<int>([-1, -1, 200]), // one entry in each message, even if it is empty; or several
                InFlight = random.Pick<int>([1, 4]),
            },
            CompactEvery = random.Pick<ulong>([5, 25, 1000]),
            Kept = random.Pick<int>([0, 5]),
            Handovers = Coin(random),
        };
    }

    private static bool Coin(SeededRandom random) => random.Next(2) == 0;
}
