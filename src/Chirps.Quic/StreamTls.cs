using System.Collections.ObjectModel;
using System.ComponentModel;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Chirps.Quic.SystemQuic;
using Chirps.Quic.Tcp;

namespace Chirps.Quic;

/// <summary>
/// Options for mutual TLS over a byte stream with the certificates of the mesh. Chain, time, purpose and identity are checked by the same rules as for
/// its QUIC connections. The handshake with a refused peer throws an <see cref="AuthenticationException"/> whose inner one begins with the <see cref="PeerRefusal"/>. Any thread.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StreamTls
{
    /// <summary>TLS 1.3, and 1.2 where <c>SslStream</c> supports no newer one.</summary>
    private const SslProtocols Versions = SslProtocols.Tls13 | SslProtocols.Tls12;

    /// <summary>Connections share the imported key, which Windows stores in a file.</summary>
    private static readonly ConditionalWeakTable<TlsMaterial, SystemCredentials> _credentials = [];

    /// <summary>Returns the options of one incoming connection. Only nodes of the same cluster can connect.</summary>
    /// <exception cref="TlsMaterialException">The material cannot be used.</exception>
    public static SslServerAuthenticationOptions ForServer(TlsMaterial material)
    {
        ArgumentNullException.ThrowIfNull(material);
        var credentials = CredentialsOf(material);
        var own = material.ReadIdentity();
        return TlsSides.Server(credentials, SslProtocols.None, (_, certificate, chain, _) => Verify(certificate, chain, peerIsClient: true, own, expectedNode: null, credentials.Revoked));
    }

    /// <summary>Returns the options of one outgoing connection.</summary>
    /// <param name="material">This node's certificate, key and authorities.</param>
    /// <param name="host">The name or address of the server; the certificate need not contain it.</param>
    /// <param name="expectedNode">The node whose certificate is expected.</param>
    /// <exception cref="TlsMaterialException">The material cannot be used.</exception>
    public static SslClientAuthenticationOptions ForClient(TlsMaterial material, string host, string expectedNode)
    {
        ArgumentNullException.ThrowIfNull(material);
        var credentials = CredentialsOf(material);
        var own = material.ReadIdentity();
        return TlsSides.Client(credentials, SslProtocols.None, host, (_, certificate, chain, _) => Verify(certificate, chain, peerIsClient: false, own, expectedNode, credentials.Revoked));
    }

    /// <summary>Returns the options of one incoming connection from a node without a certificate. The client is not authenticated: serve only requests for a first certificate there.</summary>
    /// <exception cref="TlsMaterialException">The material cannot be used.</exception>
    public static SslServerAuthenticationOptions ForNewcomers(TlsMaterial material)
    {
        ArgumentNullException.ThrowIfNull(material);
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = CredentialsOf(material).Context,
            EnabledSslProtocols = Versions,
            AllowTlsResume = false,
        };
    }

    /// <summary>Returns the options of the outgoing connection of a node without a certificate. Only a member of the cluster is accepted as server.</summary>
    /// <param name="authorityPem">The authorities of the cluster.</param>
    /// <param name="host">The name or address of the server; the certificate need not contain it.</param>
    /// <param name="own">The identity that the node will have.</param>
    public static SslClientAuthenticationOptions ForNewcomer(string authorityPem, string host, TransportIdentity own)
    {
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPem(authorityPem);
        return new SslClientAuthenticationOptions
        {
            TargetHost = host,
            EnabledSslProtocols = Versions,
            AllowTlsResume = false,
            CertificateChainPolicy = ChainVerifier.CreatePolicy(authorities, peerIsClient: false),
            RemoteCertificateValidationCallback = (_, certificate, chain, _)
                => Verify(certificate, chain, peerIsClient: false, own, expectedNode: null, ReadOnlyDictionary<string, DateTimeOffset>.Empty),
        };
    }

    /// <summary>Returns the node that a certificate names; <see langword="null"/> when it names none, or without a certificate.</summary>
    public static string? NodeOf(X509Certificate? certificate)
        => certificate is X509Certificate2 shown && CertificateIdentity.TryRead(shown, out var identity, out _) ? identity.Node : null;

    private static SystemCredentials CredentialsOf(TlsMaterial material) => _credentials.GetValue(material, static material => new SystemCredentials(material));

    /// <summary>Throws instead of returning <see langword="false"/>, because only an exception brings the reason to the caller of the handshake.</summary>
    private static bool Verify(X509Certificate? certificate, X509Chain? chain, bool peerIsClient, TransportIdentity own, string? expectedNode, IReadOnlyDictionary<string, DateTimeOffset> revoked)
    {
        var verification = ChainVerifier.Verify(certificate as X509Certificate2, chain, DateTimeOffset.UtcNow, peerIsClient, own, expectedNode, revoked);
        return verification.Refusal == PeerRefusal.None ? true : throw new AuthenticationException($"{verification.Refusal}: {verification.Detail}");
    }
}
