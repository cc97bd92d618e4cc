using System.Security.Claims;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting;

/// <summary>Authenticates HTTP requests of other nodes.</summary>
public static class MeshAuthenticationExtensions
{
    /// <summary>The name of the authentication scheme.</summary>
    public const string MeshScheme = "Mesh";

    /// <summary>
    /// Authenticates requests that arrive over the mesh. The name of the user is the name of the calling node. Other requests remain anonymous, or are authenticated by other schemes. If there
    /// are other schemes, add this one to the policy: <c>policy.AddAuthenticationSchemes("Mesh")</c>.
    /// </summary>
    public static AuthenticationBuilder AddMesh(this AuthenticationBuilder authentication)
    {
        ArgumentNullException.ThrowIfNull(authentication);
        return authentication.AddScheme<AuthenticationSchemeOptions, Handler>(MeshScheme, static _ => { });
    }

    private sealed class Handler(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory loggers, UrlEncoder encoder)
        : AuthenticationHandler<AuthenticationSchemeOptions>(options, loggers, encoder)
    {
        protected override Task<AuthenticateResult> HandleAuthenticateAsync()
        {
            if (Context.Features.Get<IMeshCallerFeature>() is not { } caller)
            {
                return Task.FromResult(AuthenticateResult.NoResult());
            }

            var identity = new ClaimsIdentity([new Claim(ClaimTypes.Name, caller.Node.Value)], Scheme.Name);
            return Task.FromResult(AuthenticateResult.Success(new AuthenticationTicket(new ClaimsPrincipal(identity), Scheme.Name)));
        }
    }
}
