using Chirps.Node;

namespace Chirps.Hosting;

/// <summary>Registered by a test whose node must share no address, peer or file with others, whatever the application configures.</summary>
internal interface INodeIsolation
{
    /// <summary>The schema in PostgreSQL that only this node uses, and drops at its end; <see langword="null"/> if there is none.</summary>
    string? TemporarySchema { get; }

    /// <summary>Changes the application's options, each time they are read.</summary>
    void Apply(MeshOptions options);
}
