using System.Net.Security;
using System.Security.Authentication;
using Chirps.Quic.SystemQuic;

namespace Chirps.Quic.Tcp;

/// <summary>The settings of the two sides of a TLS handshake over TCP.</summary>
internal static class TlsSides
{
    public static SslClientAuthenticationOptions Client(
        SystemCredentials credentials, SslProtocols protocols, string host, RemoteCertificateValidationCallback verify, bool presentsCertificate = true) => new()
        {
            TargetHost = host,
            EnabledSslProtocols = protocols,
            AllowTlsResume = false, // a resumed session presents no certificate
            ClientCertificateContext = presentsCertificate ? credentials.Context : null,
            CertificateChainPolicy = ChainVerifier.CreatePolicy(credentials.Authorities, peerIsClient: false),
            RemoteCertificateValidationCallback = verify,
        };

    public static SslServerAuthenticationOptions Server(SystemCredentials credentials, SslProtocols protocols, RemoteCertificateValidationCallback verify) => new()
    {
        ServerCertificateContext = credentials.Context,
        EnabledSslProtocols = protocols,
        AllowTlsResume = false,
        ClientCertificateRequired = true,
        CertificateChainPolicy = ChainVerifier.CreatePolicy(credentials.Authorities, peerIsClient: true),
        RemoteCertificateValidationCallback = verify,
    };
}
