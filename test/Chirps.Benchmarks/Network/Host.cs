namespace Chirps.Benchmarks.Network;

/// <summary>A host of a <see cref="NetworkLab"/>. Further hosts have higher numbers.</summary>
public enum Host
{
    /// <summary>10.77.1.2.</summary>
    One = 1,

    /// <summary>10.77.2.2.</summary>
    Two = 2,

    /// <summary>10.77.3.2. The benchmarks never disturb its paths, so membership has no reason to declare a node dead.</summary>
    Three = 3,
}
