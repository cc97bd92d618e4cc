namespace Chirps.Node;

/// <summary>Section <c>Chirps:Tls</c>: certificate files, an invitation, or the secret of the authority. Without any, a node on loopback creates a development certificate.</summary>
public sealed class TlsOptions
{
    /// <summary>The file with the node's certificate, followed by its chain.</summary>
    /// <remarks>It must have the URI <c>chirps://cluster/node</c> as a subject alternative name. <see cref="KeyPath"/> and <see cref="CaPath"/> must be set too.</remarks>
    /// <value>Empty by default.</value>
    public string CertPath { get; set; } = "";

    /// <summary>The file with the private key of the certificate.</summary>
    /// <value>Empty by default.</value>
    public string KeyPath { get; set; } = "";

    /// <summary>The file with the authorities whose certificates are accepted from peers.</summary>
    /// <value>Empty by default.</value>
    public string CaPath { get; set; } = "";

    /// <summary>The invitation of a node that has no certificate files: one line from <c>chirps certs invite</c>.</summary>
    /// <remarks>With it, the node gets a certificate from the mesh at its first start, stores it in its data directory, and renews it automatically. Other users of the machine can see
    /// the command line, so prefer <see cref="InvitationPath"/> or an environment variable.</remarks>
    /// <value>Empty by default.</value>
    [Secret]
    public string Invitation { get; set; } = "";

    /// <summary>The file with the invitation, instead of <see cref="Invitation"/>.</summary>
    /// <remarks>A running node reads it again, so a new invitation needs no restart.</remarks>
    /// <value>Empty by default.</value>
    public string InvitationPath { get; set; } = "";

    /// <summary>The file with the private key of the authority. With it, this node signs certificates for others: it accepts invitations, renews and revokes.</summary>
    /// <remarks>An attacker with this key can join as any node, so only a few well protected nodes should have it. Without <see cref="CertPath"/>, the node also signs its own
    /// certificate. If <see cref="CaPath"/> is empty, it is <c>ca.crt</c> beside the key.</remarks>
    /// <value>Empty by default.</value>
    public string CaKeyPath { get; set; } = "";

    /// <summary>The authority, as the line that <c>chirps certs export</c> prints. The node signs its own certificate with it at each start, and needs no files.</summary>
    /// <remarks>Anyone who has it can join under any name. Of several lines, the first signs and all are trusted.</remarks>
    /// <value>None by default.</value>
    [Secret, Words]
    public IList<string> CaSecret { get; set; } = [];

    /// <summary>How long the certificates that this node signs are valid.</summary>
    /// <remarks>Nodes renew them when a third of the time is left. A shorter lifetime limits the use of a stolen key. A longer one lets nodes stay offline for longer: a node whose
    /// certificate has expired needs a valid invitation.</remarks>
    /// <value>30 days by default; 1 minute to 3,650 days.</value>
    [Between("1m", "3650d")]
    public TimeSpan CertificateLifetime { get; set; } = TimeSpan.FromDays(30);

    /// <summary>How often the files are checked for changes, which take effect without a restart.</summary>
    /// <remarks>Changes that the system reports are noticed at once; the interval is for other file systems. A check reads three small files.</remarks>
    /// <value>10 seconds by default; 100 milliseconds to 1 day.</value>
    [Between("100ms", "1d")]
    public TimeSpan ReloadInterval { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a connection may stay open after one of its certificates was replaced or has expired.</summary>
    /// <remarks>Within this time, another connection takes over without losing a message. A connection whose expired certificate was not replaced is closed. A shorter time is safer. A
    /// longer one spreads the handshakes of a large mesh.</remarks>
    /// <value>1 minute by default; 1 millisecond to 30 days.</value>
    [Between("1ms", "30d")]
    public TimeSpan RenewWithin { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>Whether none of the paths is set.</summary>
    internal bool IsEmpty => CertPath.Length == 0 && KeyPath.Length == 0 && CaPath.Length == 0;

    /// <summary>Whether any source of a certificate is set.</summary>
    internal bool IsConfigured => !IsEmpty || IsIssued || CaSecret.Count > 0;

    /// <summary>Whether the node gets its certificate from the mesh, or signs it itself.</summary>
    internal bool IsIssued => CertPath.Length == 0 && KeyPath.Length == 0 && (Invitation.Length > 0 || InvitationPath.Length > 0 || CaKeyPath.Length > 0);

    /// <summary>The certificates of the authority whose key is at <see cref="CaKeyPath"/>.</summary>
    internal string AuthorityPath => CaPath.Length > 0 ? CaPath : Path.Combine(Path.GetDirectoryName(CaKeyPath) ?? "", "ca.crt");
}
