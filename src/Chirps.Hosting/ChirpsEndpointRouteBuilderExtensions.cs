using System.Diagnostics.CodeAnalysis;
using Chirps.Hosting.Http;
using Chirps.Hosting.Page;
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
    /// or <c>AllowAnonymous()</c> to allow everyone.
    /// </remarks>
    /// <param name="endpoints">The endpoints of the host, for example a <see cref="WebApplication"/>.</param>
    /// <param name="prefix">The prefix of all paths.</param>
    /// <returns>A builder to add conventions to all endpoints.</returns>
    /// <exception cref="InvalidOperationException"><c>AddChirps</c> was not called.</exception>
    public static IEndpointConventionBuilder MapChirps(this IEndpointRouteBuilder endpoints, [StringSyntax("Route")] string prefix = "/chirps")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(prefix);
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(MeshNode)) != true)
        {
            throw new InvalidOperationException("No mesh node is registered. Call AddChirps before MapChirps.");
        }

        var routes = new MappedRoutes(endpoints);
        var group = routes.MapGroup(prefix);
        group.MapHealth();
        group.MapMembership();
        group.MapApi();
        group.MapMemberRows();
        group.MapStateStream();
        group.MapPage();
        ((IEndpointConventionBuilder)group).Add(routes.Guard);
        return group;
    }
}
