using Chirps.Node;

namespace Chirps.Hosting;

/// <summary>Registered by a test whose node must share no address, peer or file with others, whatever the application configures.</summary>
internal interface INodeIsolation
{
    /// <summary>Changes the application's options, each time they are read.</summary>
    void Apply(MeshOptions options);
}
