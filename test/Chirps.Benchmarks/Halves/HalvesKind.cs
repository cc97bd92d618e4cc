namespace Chirps.Benchmarks.Halves;

/// <summary>What declares silos dead.</summary>
internal enum HalvesKind
{
    /// <summary>Only Orleans.</summary>
    Alone,

    /// <summary>The mesh as well.</summary>
    Chirps,
}
