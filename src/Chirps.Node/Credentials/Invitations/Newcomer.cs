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

/// <summary>Obtains the first certificate of a node with its invitation.</summary>
internal sealed partial class Newcomer(InvitationLine invitation, MeshOptions options, MemberId self, TimeProvider clock, ILogger logger)
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    /// <summary>When nodes start together, the one that signs needs some seconds. Only a longer wait is a warning.</summary>
    private static readonly TimeSpan _usualWait = TimeSpan.FromSeconds(15);

    private readonly TransportIdentity _identity = new(options.Mesh.Cluster, self.ToString());

    /// <summary>Repeats the request until there is a certificate: when all nodes of a cluster start at once, the one that signs may be the last. The private key is created here and never leaves the node.</summary>
    /// <exception cref="MeshConfigurationException">The invitation was refused.</exception>
    /// <exception cref="OperationCanceledException">The start was canceled.</exception>
    public async Task<TlsMaterial> JoinAsync(CancellationToken cancellationToken)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        // One key for all attempts: if an answer is lost, the next request is the same one, and an invitation with a count is not used twice.
        var request = new CertificateRequestMessage(
            invitation.Secret, _identity.Cluster, _identity.Node, new CertificateRequest($"CN={_identity.Node}", key, HashAlgorithmName.SHA256).CreateSigningRequest());
        var names = new SeedNames([.. invitation.Addresses.Union(options.Mesh.Seeds.Nodes)], Dns.GetHostAddressesAsync, TimeProvider.System);
        var started = clock.GetTimestamp();
        var logged = (IsLate: false, Problem: "");
        while (true)
        {
            var problem = "";
            var (addresses, unknown) = await names.LookAsync(cancellationToken).ConfigureAwait(false);
            foreach (var address in addresses.Select(static one => one.ToIPEndPoint()))
            {
                var answer = await TryAskAsync(address, request, cancellationToken).ConfigureAwait(false);
                if (answer.Certificate is { } certificate)
                {
                    var material = new TlsMaterial(certificate, key.ExportPkcs8PrivateKeyPem(), answer.Authorities ?? "");
                    Check(material, address);
                    LogJoined(address.ToString());
                    return material;
                }

                if (!answer.IsTemporary)
                {
                    throw Refused($"{address} refused the invitation ({answer.Refusal}): {answer.Problem}");
                }

                // Most addresses belong to nodes that do not sign, so the answer of one that does takes precedence.
                problem = answer.Refusal == CertificateRefusal.NameInUse || problem.Length == 0 ? $"{address}: {answer.Problem}" : problem;
            }

            problem = problem.Length > 0 ? problem : unknown ?? "no address of a member is known";
            var isLate = clock.GetElapsedTime(started) >= _usualWait;
            if (logged != (isLate, problem))
            {
                Action<string> log = isLate ? LogWaiting : LogStarting;
                log(problem);
                logged = (isLate, problem);
            }

            await Task.Delay(_pause, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<CertificateAnswer> TryAskAsync(IPEndPoint address, CertificateRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return await AskAsync(address, request, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, "does not answer");
        }
        catch (AuthenticationException)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, $"has no valid certificate of the cluster '{_identity.Cluster}'");
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, exception is EndOfStreamException ? "does not sign certificates, or not yet (Chirps:Tls:CaKeyPath)" : exception.Message);
        }
    }

    private async Task<CertificateAnswer> AskAsync(IPEndPoint address, CertificateRequestMessage request, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(NewcomerProtocol.Patience);
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(address, limit.Token).ConfigureAwait(false);
        using var plain = new NetworkStream(socket);
        await plain.WriteAsync(NewcomerProtocol.Knock.ToArray(), limit.Token).ConfigureAwait(false);
        var proof = NewcomerProtocol.Decode<SignerProof>(await NewcomerProtocol.ReadAsync(plain, limit.Token).ConfigureAwait(false));
        if (CertificateText.Split(proof.Authorities).FirstOrDefault(IsInvited) is not { } authority)
        {
            // Nothing was sent yet that an impostor could use.
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, "does not have the authority that the invitation names: it belongs to another cluster, or the authority was replaced and a new invitation is needed");
        }

        using var secured = new SslStream(plain);
        await secured.AuthenticateAsClientAsync(StreamTls.ForNewcomer(authority, address.Address.ToString(), _identity), limit.Token).ConfigureAwait(false);
        if (!NewcomerProtocol.IsProven(proof, authority, secured.RemoteCertificate!))
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, "is a member, but does not prove that it may sign certificates");
        }

        await NewcomerProtocol.WriteAsync(secured, NewcomerProtocol.Encode(request), limit.Token).ConfigureAwait(false);
        return NewcomerProtocol.Decode<CertificateAnswer>(await NewcomerProtocol.ReadAsync(secured, limit.Token).ConfigureAwait(false));
    }

    private bool IsInvited(string authorityPem)
    {
        using var authority = X509Certificate2.CreateFromPem(authorityPem);
        return authority.GetCertHashString(HashAlgorithmName.SHA256).Equals(invitation.Fingerprint, StringComparison.OrdinalIgnoreCase);
    }

    private void Check(TlsMaterial material, IPEndPoint address)
    {
        try
        {
            if (material.ReadIdentity() != _identity)
            {
                throw new TlsMaterialException("it is for another node");
            }

            // After a revocation, the certificate is not backdated, and this node's clock may be behind. The others judge it by theirs.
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

    [LoggerMessage(2317, LogLevel.Warning, "This node has no certificate yet and tries again. {Problem}")]
    private partial void LogWaiting(string problem);

    [LoggerMessage(2325, LogLevel.Information, "This node waits for its first certificate. {Problem}")]
    private partial void LogStarting(string problem);
}
