namespace Chirps.Simulation;

/// <summary>The behavior of the links in the simulated network.</summary>
public sealed record SimLink
{
    /// <summary>A healthy local network: half a millisecond of delay, two milliseconds of jitter, no loss.</summary>
    public static SimLink Healthy { get; } = new();

    /// <summary>The shortest one-way delay.</summary>
    public TimeSpan Delay { get; init; } = TimeSpan.FromMicroseconds(500);

    /// <summary>The maximum random extra delay, which also reorders datagrams.</summary>
    public TimeSpan Jitter { get; init; } = TimeSpan.FromMilliseconds(2);

    /// <summary>The share of datagrams lost, 0 to 1.</summary>
    public double Loss { get; init; }

    /// <summary>Whether datagrams travel inside TCP connections: a lost one is retransmitted, and delays those behind it.</summary>
    public bool IsTcp { get; init; }

    /// <summary>The share of datagrams delivered twice, 0 to 1.</summary>
    public double Duplication { get; init; }
}
