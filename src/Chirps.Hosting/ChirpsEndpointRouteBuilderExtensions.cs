using System.Diagnostics.CodeAnalysis;
using Chirps.Hosting.Http;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>Maps the HTTP endpoints of the mesh in the host's own web application.</summary>
public static class ChirpsEndpointRouteBuilderExtensions
{
    /// <summary>
    /// Maps the status page of the mesh, its metrics (<c>metrics</c>), health (<c>healthz</c>, <c>readyz</c>) and HTTP API below a prefix. The <c>chirps</c> command can use them:
    /// <c>chirps members --node http://localhost:5000/chirps</c>.
    /// </summary>
    /// <remarks>
    /// Callers with access can send messages as this node. By default, only this machine has access. Call <c>RequireAuthorization()</c> on the result to allow users who satisfy a policy of the host,
    /// or <c>AllowAnonymous()</c> to allow everyone. Callers without access get only the status of <c>healthz</c> and <c>readyz</c>.
    /// </remarks>
    /// <param name="endpoints">The endpoints of the host, for example a <see cref="WebApplication"/>.</param>
    /// <param name="prefix">The prefix of all paths.</param>
    /// <returns>A builder to add conventions to all endpoints.</returns>
    /// <exception cref="InvalidOperationException"><c>AddChirps</c> was not called.</exception>
    public static IEndpointConventionBuilder MapChirps(this IEndpointRouteBuilder endpoints, [StringSyntax("Route")] string prefix = "/chirps")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(prefix);
        RequireNode(endpoints);
        return new MappedRoutes(endpoints, endpoints.ServiceProvider).MapAll(prefix);
    }

    /// <summary>Maps only the metrics of the node, for every caller, such as Prometheus. At the same path, it takes precedence over <see cref="MapChirps"/>.</summary>
    /// <remarks>Metrics reveal the load and the names of the members. To restrict them, call <c>RequireAuthorization()</c> on the result.</remarks>
    /// <param name="endpoints">The endpoints of the host, for example a <see cref="WebApplication"/>.</param>
    /// <param name="path">The path of the metrics.</param>
    /// <returns>A builder to add conventions to the endpoint.</returns>
    /// <exception cref="InvalidOperationException"><c>AddChirps</c> was not called.</exception>
    public static IEndpointConventionBuilder MapChirpsMetrics(this IEndpointRouteBuilder endpoints, [StringSyntax("Route")] string path = "/chirps/metrics")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(path);
        RequireNode(endpoints);
        return endpoints.MapMetrics(path).WithOrder(-1);
    }

    private static void RequireNode(IEndpointRouteBuilder endpoints)
    {
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(MeshNode)) != true)
        {
            throw new InvalidOperationException("No mesh node is registered. Call AddChirps before MapChirps.");
        }
    }
}
