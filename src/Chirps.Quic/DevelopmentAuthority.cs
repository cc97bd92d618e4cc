using System.ComponentModel;

namespace Chirps.Quic;

/// <summary>A certificate authority created by <see cref="DevelopmentCertificates"/>.</summary>
/// <param name="CertificatePem">The authority's certificate, which nodes trust.</param>
/// <param name="KeyPem">The authority's private key. Anyone who has it can join the cluster as any node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record DevelopmentAuthority(string CertificatePem, string KeyPem)
{
    /// <summary>Returns the name of the type, to keep the private key out of logs.</summary>
    public override string ToString() => nameof(DevelopmentAuthority);
}
