namespace Chirps.Node;

/// <summary>Where a node finds the addresses of other nodes.</summary>
public enum SeedSource
{
    /// <summary>Only in <see cref="SeedOptions.Nodes"/>.</summary>
    Nodes,

    /// <summary>Also in PostgreSQL or on the Iggy server, where each node records its own.</summary>
    Store,
}
