using System.Security.Cryptography.X509Certificates;

namespace Chirps.Quic;

/// <summary>Names the likely cause when a peer with a development certificate is refused.</summary>
internal static class DevelopmentIssuer
{
    /// <summary>The name of the authority that nodes create for themselves.</summary>
    private const string Issuer = "CN=Chirps development";

    /// <summary>Returns the text to add to a refusal; empty for certificates of a real authority.</summary>
    public static string Hint(X509Certificate2 certificate) => certificate.Issuer == Issuer
        ? ": it has a development certificate of another user, machine or data directory"
        : "";
}
