using Chirps.Node.Credentials;
using Chirps.Quic;

namespace Chirps.Tests.Credentials;

internal static class Secrets
{
    /// <summary>Returns the line of a new authority.</summary>
    public static string Create()
    {
        var authority = DevelopmentCertificates.CreateAuthority(AuthorityStore.DefaultName, TimeSpan.FromDays(3650));
        return AuthoritySecret.Format(new SigningAuthority(authority, [authority.CertificatePem]));
    }
}
