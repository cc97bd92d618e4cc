using System.Text.Json.Serialization;

namespace Chirps.Node.Credentials;

/// <summary>The reason why a node gets no certificate.</summary>
internal enum CertificateRefusal
{
    /// <summary>The node gets a certificate.</summary>
    None,

    /// <summary>The invitation was not signed by the authority.</summary>
    Forged,

    /// <summary>The invitation has expired.</summary>
    Expired,

    /// <summary>The invitation has granted its maximum number of certificates.</summary>
    Used,

    /// <summary>The invitation was revoked, or the node was revoked after the invitation was created.</summary>
    Revoked,

    /// <summary>The invitation is for other names, or for another cluster.</summary>
    WrongName,

    /// <summary>A live member has this name.</summary>
    NameInUse,

    /// <summary>This node cannot sign at the moment, or not for this invitation.</summary>
    Unavailable,

    /// <summary>The request cannot be read.</summary>
    Malformed,

    /// <summary>Too many nodes ask at the same time. The connection ends without an answer.</summary>
    Overloaded,
}

/// <summary>The first message of a node that signs. It is not encrypted, and contains no secret.</summary>
/// <param name="Authorities">The authorities of the cluster, as PEM text.</param>
/// <param name="Signature">The authority's signature of the hash of the certificate that this node will present.</param>
internal sealed record SignerProof(string Authorities, string Signature);

/// <summary>The request of a new node.</summary>
/// <param name="Invitation">The secret of the invitation.</param>
/// <param name="Cluster">The cluster.</param>
/// <param name="Node">The requested name.</param>
/// <param name="Request">A signing request (PKCS #10). It contains the public key, and proves that the node has the private one.</param>
internal sealed record CertificateRequestMessage(string Invitation, string Cluster, string Node, byte[] Request)
{
    /// <summary>Keeps the secret out of logs.</summary>
    public override string ToString() => nameof(CertificateRequestMessage);
}

/// <summary>The answer to a request for a certificate.</summary>
/// <param name="Certificate">The certificate as PEM text; <see langword="null"/> if it was refused.</param>
/// <param name="Authorities">The authorities to trust, as PEM text.</param>
/// <param name="Refusal">The reason of a refusal.</param>
/// <param name="Problem">The reason in words.</param>
internal sealed record CertificateAnswer(string? Certificate, string? Authorities, CertificateRefusal Refusal, string Problem)
{
    /// <summary>Whether the node may get a certificate later, or from another node.</summary>
    [JsonIgnore]
    public bool IsTemporary => Refusal is CertificateRefusal.NameInUse or CertificateRefusal.Unavailable or CertificateRefusal.Overloaded;

    public static CertificateAnswer Refuse(CertificateRefusal refusal, string problem) => new(null, null, refusal, problem);
}
