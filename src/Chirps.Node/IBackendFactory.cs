namespace Chirps.Node;

/// <summary>Creates a storing backend for a node that has a route to it.</summary>
public interface IBackendFactory
{
    /// <summary>The name of the backend in the routes.</summary>
    string Name { get; }

    /// <summary>Creates the backend. The node is not complete yet, so the backend must not use it before <see cref="IStoringBackend.Start"/>.</summary>
    IStoringBackend Create(MeshNode node);
}
