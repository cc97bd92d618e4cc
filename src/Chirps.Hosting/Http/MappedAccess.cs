using System.Net;
using Chirps.Hosting.Http;
using Microsoft.AspNetCore.Authorization;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>Controls access to the endpoints of <c>MapChirps</c>. Callers with access can send messages as this node.</summary>
internal static class MappedAccess
{
    private static readonly string[] _loopback = ["localhost", "127.0.0.1", "[::1]"];

    /// <summary>Returns why a request is rejected; <see langword="null"/> if it is allowed.</summary>
    /// <param name="context">The request.</param>
    /// <param name="mapping">The call that maps the endpoints, for the hint in the reason.</param>
    public static string? Problem(HttpContext context, string mapping = "MapChirps()")
    {
        if (CrossSite.Problem(context.Request, isApi: true) is { } foreign && !IsPageOpened(context.Request))
        {
            return foreign;
        }

        // If the endpoint has authorization metadata, the host's authorization has already decided.
        var metadata = context.GetEndpoint()?.Metadata;
        if (metadata?.GetMetadata<IAuthorizeData>() is not null || metadata?.GetMetadata<AuthorizationPolicy>() is not null || AllowsAnonymous(metadata))
        {
            return null;
        }

        return IsLocal(context) ? null : $"only requests from this machine are allowed. To allow others, the program can call {mapping}.RequireAuthorization()";
    }

    /// <summary>Whether the caller of a probe may also use the other endpoints. The host's authorization lets every probe pass, so its policy is evaluated here.</summary>
    public static async ValueTask<bool> HasAccessAsync(HttpContext context)
    {
        if (Problem(context) is not null)
        {
            return false;
        }

        var metadata = context.GetEndpoint()!.Metadata;
        if (AllowsAnonymous(metadata) || context.RequestServices.GetService<IAuthorizationPolicyProvider>() is not { } provider)
        {
            return true;
        }

        var policy = await AuthorizationPolicy.CombineAsync(provider, metadata.GetOrderedMetadata<IAuthorizeData>(), metadata.GetOrderedMetadata<AuthorizationPolicy>());
        IAuthorizationRequirement[] requirements = [.. policy?.Requirements ?? [], .. metadata.OfType<IAuthorizationRequirementData>().SelectMany(static data => data.GetRequirements())];
        return requirements.Length == 0 || (await context.RequestServices.GetRequiredService<IAuthorizationService>().AuthorizeAsync(context.User, context, requirements)).Succeeded;
    }

    /// <summary>
    /// Whether the request comes from this machine. Excludes requests forwarded by a local proxy,
    /// requests for a foreign host name that resolves to this machine, and calls of other nodes over the mesh.
    /// </summary>
    public static bool IsLocal(HttpContext context)
        => context.Features.Get<IMeshCallerFeature>() is null
            && (context.Connection.RemoteIpAddress is not { } from || IPAddress.IsLoopback(from))
            && _loopback.Contains(context.Request.Host.Host, StringComparer.OrdinalIgnoreCase)
            && !context.Request.Headers.ContainsKey("Forwarded")
            && !context.Request.Headers.ContainsKey("X-Forwarded-For");

    /// <summary>Whether the user has followed a link to the page. The other site cannot read the response.</summary>
    private static bool IsPageOpened(HttpRequest request) => CrossSite.IsRead(request) && request.Headers["Sec-Fetch-Mode"] == "navigate";

    private static bool AllowsAnonymous(EndpointMetadataCollection? metadata) => metadata?.Any(static item => item is IAllowAnonymous and not ProbeMark) == true;
}
