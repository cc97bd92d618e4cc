using Chirps.Engine.Time;

namespace Chirps.Simulation;

/// <summary>The faults of a run, drawn at random. Each kind is either included or not, because faults that always occur together hide each other.</summary>
public sealed record FaultPlan
{
    /// <summary>No faults.</summary>
    public static FaultPlan None { get; } = new();

    /// <summary>The behavior of links while faults are active.</summary>
    public SimLink Link { get; init; } = SimLink.Healthy;

    /// <summary>The seconds between crashes of a random node, which restarts some seconds later; zero for none.</summary>
    public int CrashEverySeconds { get; init; }

    /// <summary>The seconds between pauses of a random process; zero for none.</summary>
    public int PauseEverySeconds { get; init; }

    /// <summary>The seconds between partitions, each of which heals some seconds later; zero for none.</summary>
    public int PartitionEverySeconds { get; init; }

    /// <summary>Whether partitions cut only one direction.</summary>
    public bool OneWay { get; init; }

    /// <summary>The number of nodes that lose more datagrams than the others.</summary>
    public int LossyNodes { get; init; }

    /// <summary>Draws a random subset of faults.</summary>
    /// <param name="seed">The seed.</param>
    /// <returns>The plan.</returns>
    public static FaultPlan Swarm(ulong seed)
    {
        var random = new SeededRandom(seed).Split("faults");
        return new FaultPlan
        {
            Link = SimLink.Healthy with
            {
                Loss = Coin(random) ? random.NextDouble() * 0.3 : 0,
                Jitter = Coin(random) ? TimeSpan.FromMilliseconds(random.Next(80) + 2) : SimLink.Healthy.Jitter,
                Duplication = Coin(random) ? random.NextDouble() * 0.3 : 0,
            },
            CrashEverySeconds = Coin(random) ? 3 + random.Next(8) : 0,
            PauseEverySeconds = Coin(random) ? 3 + random.Next(8) : 0,
            PartitionEverySeconds = Coin(random) ? 5 + random.Next(10) : 0,
            OneWay = Coin(random),
            LossyNodes = Coin(random) ? 1 : 0,
        };
    }

    private static bool Coin(SeededRandom random) => random.Next(2) == 0;
}
