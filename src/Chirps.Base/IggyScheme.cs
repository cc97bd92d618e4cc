namespace Chirps.Base;

/// <summary>Advice on the scheme of an Iggy URL, for the node's options and for the client.</summary>
internal static class IggyScheme
{
    /// <summary>Why a URL for QUIC is refused.</summary>
    public const string QuicAdvice = "Iggy's QUIC offers no ALPN, which OpenSSL and msquic require. Use the server's TCP port: iggy+tls://user:password@host:8090, or iggy://… without TLS";

    public static bool IsQuic(string url) => url.TrimStart().Split("://")[0].ToLowerInvariant() is "quic" or "iggy+quic";
}
