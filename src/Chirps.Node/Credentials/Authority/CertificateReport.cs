namespace Chirps.Node.Credentials;

/// <summary>The certificates in a directory.</summary>
/// <param name="Certificates">Authorities first, then nodes by name.</param>
/// <param name="Stage">The progress of a change of the authority; <see langword="null"/> if the directory does not have its key.</param>
public sealed record CertificateReport(IReadOnlyList<StoredCertificate> Certificates, AuthorityStage? Stage);
