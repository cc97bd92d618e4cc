namespace Chirps.Postgres;

/// <summary>How a <see cref="Database"/> connects.</summary>
/// <param name="Hosts">The servers, of which one is the primary.</param>
/// <param name="Schema">The schema.</param>
/// <param name="Cluster">The name under which the schema keeps the channels of the mesh.</param>
internal sealed record DatabaseSettings(IReadOnlyList<PostgresHost> Hosts, PostgresSchema Schema, string Cluster)
{
    public int ConnectionsMax { get; init; } = 8;

    /// <summary>After this time without an answer, a server counts as lost.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How often new connections check whether another server has become the primary.</summary>
    public TimeSpan SuccessorInterval { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Whether a schema that is missing at the start is created.</summary>
    public bool CreatesSchema { get; init; } = true;

    /// <summary>Whether a schema that disappears later is created again, as a test needs it.</summary>
    public bool RecreatesSchema { get; init; }

    /// <summary>Called when a session begins or ends, and after each failed attempt to begin one.</summary>
    public Action? Changed { get; init; }
}
