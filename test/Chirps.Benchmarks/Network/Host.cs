namespace Chirps.Benchmarks.Network;

/// <summary>A host of a <see cref="NetworkLab"/>.</summary>
public enum Host
{
    /// <summary>10.77.1.2.</summary>
    One = 1,

    /// <summary>10.77.2.2.</summary>
    Two = 2,

    /// <summary>10.77.3.2: its paths are never disturbed.</summary>
    Three = 3,
}
