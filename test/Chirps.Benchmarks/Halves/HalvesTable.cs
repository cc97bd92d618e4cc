namespace Chirps.Benchmarks.Halves;

/// <summary>The location of Orleans' membership table.</summary>
internal enum HalvesTable
{
    /// <summary>Reachable for both halves, like a database outside the cluster.</summary>
    Shared,

    /// <summary>In the first silo, as with development clustering: the other half cannot reach it.</summary>
    FirstSilo,
}
