using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>Obtains one certificate with an invitation, in as many attempts as that takes. The private key is created here and never leaves the node.</summary>
internal sealed partial class InvitationClient(MeshOptions options, MemberId self, TimeProvider clock, ILogger logger) : IDisposable
{
    private readonly TransportIdentity _identity = new(options.Mesh.Cluster, self.ToString());
    private readonly long _started = clock.GetTimestamp();

    // One key for all attempts: if an answer is lost, the next request has the same one, and an invitation with a count is not used twice.
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private (string Line, SeedNames Names)? _contacts;
    private (bool IsLate, string Problem) _logged = (false, "");

    /// <summary>The last member that has proven that it signs. After a successful attempt, it is the one that gave the certificate.</summary>
    public SignerContact? Signer { get; private set; }

    /// <summary>Asks each address of the invitation and each seed once.</summary>
    /// <returns><see langword="null"/> if a later attempt may succeed. The log says why this one did not.</returns>
    /// <exception cref="MeshConfigurationException">The invitation is damaged, or was refused.</exception>
    public async Task<TlsMaterial?> TryJoinAsync(InvitationLine invitation, CancellationToken cancellationToken)
    {
        if (_contacts?.Line != invitation.ToText())
        {
            _contacts = (invitation.ToText(), new SeedNames([.. invitation.Addresses.Union(options.Mesh.Seeds.Nodes)], Dns.GetHostAddressesAsync, TimeProvider.System));
        }

        string? problem = null;
        var (addresses, unknown) = await _contacts!.Value.Names.ResolveAsync(cancellationToken).ConfigureAwait(false);
        foreach (var address in addresses.Select(static one => one.ToIPEndPoint()))
        {
            var answer = await TryAskAsync(address, invitation, cancellationToken).ConfigureAwait(false);
            if (answer.Certificate is { } certificate)
            {
                var material = new TlsMaterial(certificate, _key.ExportPkcs8PrivateKeyPem(), answer.Authorities ?? "");
                Check(material, address);
                LogJoined(address.ToString());
                return material;
            }

            if (!answer.IsTemporary)
            {
                throw Refused($"{address} refused the invitation ({answer.Refusal}): {answer.Problem}");
            }

            // Most addresses belong to nodes that do not sign, so the answer of one that does takes precedence.
            if (problem is null || answer.Refusal == CertificateRefusal.NameInUse)
            {
                problem = $"{address}: {answer.Problem}";
            }
        }

        Report(problem ?? unknown ?? "no address of a member is known");
        return null;
    }

    public void Dispose() => _key.Dispose();

    private void Report(string problem)
    {
        var isLate = clock.GetElapsedTime(_started) >= CertificateWaits.Usual;
        if (_logged != (isLate, problem))
        {
            Action<string> log = isLate ? LogWaiting : LogStarting;
            log(problem);
            _logged = (isLate, problem);
        }
    }

    private async Task<CertificateAnswer> TryAskAsync(IPEndPoint address, InvitationLine invitation, CancellationToken cancellationToken)
    {
        try
        {
            return await AskAsync(address, invitation, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, "does not answer");
        }
        catch (AuthenticationException exception)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, $"has no valid certificate of the cluster '{_identity.Cluster}' ({exception.Message})");
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, exception is EndOfStreamException ? "does not sign certificates, or not yet (Chirps:Tls:CaKeyPath)" : exception.Message);
        }
    }

    private async Task<CertificateAnswer> AskAsync(IPEndPoint address, InvitationLine invitation, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(InvitationProtocol.Timeout);
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(address, limit.Token).ConfigureAwait(false);
        using var plain = new NetworkStream(socket);
        await plain.WriteAsync(InvitationProtocol.Preamble.ToArray(), limit.Token).ConfigureAwait(false);
        var proof = InvitationProtocol.Decode<SignerProof>(await InvitationProtocol.ReadAsync(plain, limit.Token).ConfigureAwait(false));
        if (CertificateText.Split(proof.Authorities).FirstOrDefault(pem => CertificateText.FingerprintOf(pem) == invitation.Fingerprint) is not { } authority)
        {
            // Nothing was sent yet that an impostor could use.
            return CertificateAnswer.Refuse(
                CertificateRefusal.Unavailable,
                "does not have the authority that the invitation names: it belongs to another cluster, or the authority was replaced and a new invitation is needed");
        }

        if (!Invitation.TryVerify(invitation.Secret, [authority], out _))
        {
            // The fingerprint is that of this authority, so the line was changed after it was printed.
            throw Refused(InvitationLine.Damaged);
        }

        using var secured = new SslStream(plain);
        await secured.AuthenticateAsClientAsync(StreamTls.ForNewcomer(authority, address.Address.ToString(), _identity), limit.Token).WithReasonAsync().ConfigureAwait(false);
        if (!InvitationProtocol.IsProven(proof, authority, secured.RemoteCertificate!))
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, "is a member, but does not prove that it may sign certificates");
        }

        var presented = new TlsMaterial(PemEncoding.WriteString("CERTIFICATE", secured.RemoteCertificate!.GetRawCertData()), "", "");
        Signer = MemberId.TryParse(presented.ReadIdentity().Node, out var signer) ? new SignerContact(signer, MemberAddress.FromIPEndPoint(address)) : null;
        var signingRequest = new CertificateRequest($"CN={_identity.Node}", _key, HashAlgorithmName.SHA256).CreateSigningRequest();
        var request = new CertificateRequestMessage(invitation.Secret, _identity.Cluster, _identity.Node, signingRequest);
        await InvitationProtocol.WriteAsync(secured, InvitationProtocol.Encode(request), limit.Token).ConfigureAwait(false);
        return InvitationProtocol.Decode<CertificateAnswer>(await InvitationProtocol.ReadAsync(secured, limit.Token).ConfigureAwait(false));
    }

    private void Check(TlsMaterial material, IPEndPoint address)
    {
        try
        {
            if (material.ReadIdentity() != _identity)
            {
                throw new TlsMaterialException("it is for another node");
            }

            // After a revocation, the certificate is not backdated, and this node's clock may be behind. The others verify it by theirs.
            var (from, now) = (CertificateText.Validity(material.CertificatePem).From, clock.GetUtcNow());
            material.Check("certificate", "key", "authorities", from > now && from - now < SigningAuthority.ClockSkew ? from : now);
        }
        catch (TlsMaterialException exception)
        {
            throw Refused($"{address} gave a certificate that cannot be used: {exception.Message}");
        }
    }

    private static MeshConfigurationException Refused(string problem) => new("Chirps:Tls:Invitation", problem);

    [LoggerMessage(2316, LogLevel.Information, "{Address} has accepted the invitation and signed this node's certificate")]
    private partial void LogJoined(string address);

    [LoggerMessage(2317, LogLevel.Warning, "This node still waits for a certificate, and tries again. {Problem}")]
    private partial void LogWaiting(string problem);

    [LoggerMessage(2325, LogLevel.Information, "This node waits for a certificate. {Problem}")]
    private partial void LogStarting(string problem);
}
