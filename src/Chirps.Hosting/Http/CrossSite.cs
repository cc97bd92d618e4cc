namespace Chirps.Hosting.Http;

/// <summary>Rejects requests from pages of other sites. Such a page can make a visitor's browser send requests here, with the visitor's cookie and from the visitor's machine.</summary>
internal static class CrossSite
{
    /// <summary>Checks the headers that identify the origin of a request: Fetch Metadata and Origin, which WebSocket handshakes contain too.</summary>
    /// <param name="request">The request.</param>
    /// <param name="isApi">Whether only the node's own page and programs use the endpoint.</param>
    /// <returns>Why the request is rejected; <see langword="null"/> if it is allowed.</returns>
    public static string? Problem(HttpRequest request, bool isApi)
    {
        // Behind a proxy that terminates TLS, the scheme differs but the authority does not.
        var origin = request.Headers.Origin.ToString();
        if (origin.Length > 0 && !(Uri.TryCreate(origin, UriKind.Absolute, out var from) && from.Authority.Equals(Authority(request), StringComparison.OrdinalIgnoreCase)))
        {
            return "requests from other sites are rejected (Origin)";
        }

        // The header is missing in requests of programs and old browsers. The value "none" means that the user has entered the address.
        return (isApi || !IsRead(request)) && request.Headers["Sec-Fetch-Site"].ToString() is not ("" or "same-origin" or "none")
            ? "requests from other sites are rejected (Sec-Fetch-Site)"
            : null;
    }

    /// <summary>Whether the request only reads.</summary>
    public static bool IsRead(HttpRequest request) => HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);

    /// <summary>Returns host and port in the form of an origin, which omits the default port of the scheme.</summary>
    private static string Authority(HttpRequest request)
        => request.Host.Port is 80 or 443 ? request.Host.Host : request.Host.Value ?? "";
}
