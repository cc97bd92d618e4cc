namespace Chirps.Hosting.Http;

/// <summary>Adds endpoints of another package to the HTTP API of the node.</summary>
/// <remarks>Take services as parameters of the handlers, not of the constructor: resolving them starts the node, while the application is still being built.</remarks>
internal interface IMeshEndpoints
{
    /// <summary>Maps the endpoints.</summary>
    /// <param name="api">The route group <c>/api</c>.</param>
    void Map(IEndpointRouteBuilder api);
}
