using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chirps.Quic;

/// <summary>Verifies certificates with the platform's chain engine, for connections that do not use ngtcp2. Any thread.</summary>
internal static class ChainVerifier
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    /// <summary>The parts of a status that are checked separately. Anything else means that no trusted authority vouches for the certificate.</summary>
    private const X509ChainStatusFlags CheckedSeparately = X509ChainStatusFlags.NotTimeValid | X509ChainStatusFlags.NotValidForUsage | X509ChainStatusFlags.HasWeakSignature;

    /// <summary>The parts of a status that concern the issuer, which a trusted authority does not need.</summary>
    private const X509ChainStatusFlags AboutIssuer = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotSignatureValid;

    /// <summary>Creates a policy that trusts only the given authorities and never uses the network.</summary>
    public static X509ChainPolicy CreatePolicy(X509Certificate2Collection authorities, bool peerIsClient)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        policy.ApplicationPolicy.Add(new Oid(peerIsClient ? ClientAuthentication : ServerAuthentication));
        return policy;
    }

    /// <summary>Verifies a peer's certificate.</summary>
    /// <param name="certificate">The peer's certificate; null when it presented none.</param>
    /// <param name="chain">The chain, built with a policy of <see cref="CreatePolicy"/>.</param>
    /// <param name="now">The wall-clock time.</param>
    /// <param name="peerIsClient">Whether the certificate must be valid for a client; otherwise for a server.</param>
    /// <param name="own">This node's identity; the peer must belong to the same cluster.</param>
    /// <param name="expectedNode">The node that the certificate must name, or null for any.</param>
    /// <param name="revoked">See <see cref="TlsMaterial.Revoked"/>.</param>
    public static PeerVerification Verify(
        X509Certificate2? certificate, X509Chain? chain, DateTimeOffset now, bool peerIsClient, TransportIdentity own, string? expectedNode, IReadOnlyDictionary<string, DateTimeOffset> revoked)
    {
        if (certificate == null)
        {
            return new PeerVerification(PeerRefusal.NoCertificate, null, "no certificate was presented");
        }

        var problems = chain == null ? ChainProblems.Untrusted : ProblemsOf(chain, now);
        if (!IsMeantFor(certificate, peerIsClient))
        {
            problems |= ChainProblems.WrongPurpose;
        }

        var verification = PeerRules.CheckCertificate(certificate, problems, now, peerIsClient, revoked);
        return verification is { Refusal: PeerRefusal.None, Peer: { } identity } ? PeerRules.CheckIdentity(identity, own, expectedNode) : verification;
    }

    /// <summary>Returns the problems that a peer with the same authorities would find in a node's own chain.</summary>
    /// <exception cref="CryptographicException">A certificate cannot be parsed.</exception>
    public static ChainProblems ProblemsOf(TlsMaterial material, DateTimeOffset now)
    {
        var (presented, authorities) = (new X509Certificate2Collection(), new X509Certificate2Collection());
        using var chain = new X509Chain();
        try
        {
            presented.ImportFromPem(material.CertificatePem);
            authorities.ImportFromPem(material.AuthorityPem);
            if (presented.Count == 0)
            {
                return ChainProblems.Untrusted;
            }

            if (NativeChains.Confirms(presented, authorities, now))
            {
                return ChainProblems.None;
            }

            chain.ChainPolicy = CreatePolicy(authorities, peerIsClient: false);
            chain.ChainPolicy.ExtraStore.AddRange(presented);
            chain.ChainPolicy.VerificationTime = now.LocalDateTime;
            chain.ChainPolicy.VerificationTimeIgnored = false;
            chain.Build(presented[0]);
            return ProblemsOf(chain, now);
        }
        finally
        {
            foreach (var certificate in presented.Concat(authorities).Concat(chain.ChainElements.Select(static element => element.Certificate)))
            {
                certificate.Dispose();
            }
        }
    }

    /// <summary>Checks a chain up to its first trusted authority. That may be an intermediate one, as in the native library, although the platform demands a root.</summary>
    private static ChainProblems ProblemsOf(X509Chain chain, DateTimeOffset now)
    {
        var problems = ProblemsOfElements(chain, now);
        X509Certificate2[] certificates = [.. chain.ChainElements.Select(static element => element.Certificate)];
        var anchor = Array.FindIndex(certificates, certificate => IsTrusted(certificate, chain));
        if (problems != ChainProblems.Untrusted || anchor < 0 || anchor == certificates.Length - 1)
        {
            return problems;
        }

        // The platform has also applied the constraints of the authorities above the trusted one, which do not count (RFC 5280, section 6.1).
        using var shorter = new X509Chain { ChainPolicy = chain.ChainPolicy.Clone() };
        shorter.ChainPolicy.CustomTrustStore.Clear();
        shorter.ChainPolicy.CustomTrustStore.Add(certificates[anchor]);
        shorter.ChainPolicy.ExtraStore.Clear();
        shorter.ChainPolicy.ExtraStore.AddRange(certificates[..anchor]);
        shorter.Build(certificates[0]);
        return ProblemsOfElements(shorter, now);
    }

    private static bool IsTrusted(X509Certificate2 certificate, X509Chain chain)
        => chain.ChainPolicy.CustomTrustStore.Any(authority => authority.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span));

    private static ChainProblems ProblemsOfElements(X509Chain chain, DateTimeOffset now)
    {
        var problems = ChainProblems.None;
        foreach (var element in chain.ChainElements)
        {
            var certificate = element.Certificate;
            var isTrusted = IsTrusted(certificate, chain);
            var status = element.ChainElementStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status);
            var ignored = isTrusted ? CheckedSeparately | AboutIssuer : CheckedSeparately;
            if ((status & ~ignored) != 0)
            {
                return ChainProblems.Untrusted;
            }

            var isWeak = ChainStrength.HasShortKey(certificate) || (!isTrusted && ChainStrength.HasWeakSignature(certificate));
            problems |= isWeak ? ChainProblems.Weak : 0;
            problems |= certificate.NotAfter.ToUniversalTime() < now ? ChainProblems.Expired : 0;
            problems |= certificate.NotBefore.ToUniversalTime() > now ? ChainProblems.NotYetValid : 0;
            problems |= status.HasFlag(X509ChainStatusFlags.NotValidForUsage) ? ChainProblems.WrongPurpose : 0;
            if (isTrusted)
            {
                return problems;
            }
        }

        return ChainProblems.Untrusted;
    }

    /// <summary>Applies OpenSSL's rules for the purpose. The platform also accepts "any purpose", and ignores the key usage.</summary>
    private static bool IsMeantFor(X509Certificate2 certificate, bool peerIsClient)
    {
        const X509KeyUsageFlags OfClient = X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyAgreement;
        var (purpose, usages) = peerIsClient ? (ClientAuthentication, OfClient) : (ServerAuthentication, OfClient | X509KeyUsageFlags.KeyEncipherment);
        try
        {
            return certificate.Extensions.All(extension => extension switch
            {
                X509EnhancedKeyUsageExtension purposes => purposes.EnhancedKeyUsages.Cast<Oid>().Any(one => one.Value == purpose),
                X509KeyUsageExtension usage => (usage.KeyUsages & usages) != 0,
                _ => true,
            });
        }
        catch (CryptographicException)
        {
            return false; // an extension cannot be parsed
        }
    }
}
