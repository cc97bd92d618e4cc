using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Node.Credentials;

/// <summary>
/// A certificate authority in a directory: <c>ca.crt</c> with the authorities to trust, <c>ca.key</c> to issue with, and
/// a certificate and key per node. Anyone who can read <c>ca.key</c> can join the cluster as any node.
/// </summary>
/// <remarks>Thread-safe, and safe for several processes: changes are made in turn, and each file is replaced atomically.</remarks>
public sealed partial class AuthorityStore
{
    /// <summary>The default common name of an authority.</summary>
    public const string DefaultName = "Chirps authority";

    private const string DevelopmentName = "Chirps development";
    private static readonly TimeSpan _developmentLifetime = TimeSpan.FromDays(365);

    /// <summary>The names of the authority's own files.</summary>
    private static readonly string[] _ownNames = ["ca", "ca-next", "ca-old"];

    private readonly AuthorityFiles _files;
    private readonly TimeProvider _clock;

    private AuthorityStore(string directory, TimeProvider? clock)
    {
        _files = new AuthorityFiles(directory);
        _clock = clock ?? TimeProvider.System;
    }

    /// <summary>Whether the nodes were just revoked. A revocation refuses the certificates from before it, so the next ones must not be backdated.</summary>
    internal bool IsAfterRevocation { get; set; }

    /// <summary>How long a development certificate is valid.</summary>
    internal static TimeSpan DevelopmentNodeLifetime { get; } = TimeSpan.FromDays(30);

    /// <summary>
    /// Opens the development authority in a directory. All nodes started with the same directory trust each other. Creates the
    /// authority if there is none, and its successor when it is about to expire; then both are trusted.
    /// </summary>
    /// <exception cref="IOException">The directory cannot be read or written.</exception>
    public static AuthorityStore At(string directory, TimeProvider? clock = null) => OpenForDevelopment(directory, clock, NullLogger.Instance);

    /// <summary>As <see cref="At"/>, and reports an authority that it replaces because of damage.</summary>
    internal static AuthorityStore OpenForDevelopment(string directory, TimeProvider? clock, ILogger logger)
    {
        var store = new AuthorityStore(directory, clock);

        // Without the lock first: on a busy machine, many nodes that start at once would wait too long for their turn.
        if (AuthorityCheck.OfDevelopment(store._files).Verdict == FileVerdict.Intact && store.CanIssue(store._files.Read()))
        {
            return store;
        }

        // Several processes may find none: one creates the authority, the others wait for their turn and find it.
        using var directoryLock = store._files.Lock();
        var finding = AuthorityCheck.OfDevelopment(store._files);
        var kept = finding.Verdict == FileVerdict.Intact ? store._files.Read() : null;
        DamagedFile.Report(logger, finding);
        if (kept is null)
        {
            store._files.KeepCopies();
        }

        if (!store.CanIssue(kept))
        {
            var now = store._clock.GetUtcNow();
            store.Make(DevelopmentName, _developmentLifetime, kept?.Trusted.Where(one => CertificateText.Validity(one).Until > now) ?? []);
        }

        return store;
    }

    /// <summary>Creates an authority.</summary>
    /// <param name="directory">The directory of the authority.</param>
    /// <param name="name">The common name of the authority.</param>
    /// <param name="lifetime">How long the authority is valid from now.</param>
    /// <param name="replace">Whether an existing authority may be overwritten. All certificates that it has issued are then refused.</param>
    /// <param name="clock">The clock; <see langword="null"/>: that of the system.</param>
    /// <exception cref="AuthorityException">There already is one.</exception>
    /// <exception cref="IOException">The directory cannot be read or written.</exception>
    public static AuthorityStore Create(string directory, string name, TimeSpan lifetime, bool replace, TimeProvider? clock = null)
    {
        var store = new AuthorityStore(directory, clock);
        using var directoryLock = store._files.Lock();
        string[] present = [.. new[] { store._files.TrustedPath, store._files.KeyPath }.Where(File.Exists)];
        if (present.Length > 0 && !replace)
        {
            throw new AuthorityException(
                $"{string.Join(" and ", present)}: an authority already exists. Every node would need new certificates at once; "
                + "'chirps certs rotate --authority' changes it without a gap, --force overwrites it");
        }

        store.Make(name, lifetime, []);
        FileSystem.Delete(store._files.NextKeyPath);
        FileSystem.Delete(store._files.OldPath);
        return store;
    }

    /// <summary>Opens the authority in a directory.</summary>
    /// <exception cref="AuthorityException">There is none.</exception>
    /// <exception cref="IOException">The directory cannot be read.</exception>
    public static AuthorityStore Open(string directory, TimeProvider? clock = null)
    {
        var store = new AuthorityStore(directory, clock);
        store._files.TryFinishReplacements();
        store.State();
        return store;
    }

    /// <summary>Inspects the certificates in a directory, with or without the key of an authority. Changes nothing.</summary>
    /// <exception cref="AuthorityException">There is none.</exception>
    /// <exception cref="IOException">The directory cannot be read.</exception>
    public static CertificateReport Inspect(string directory, TimeProvider? clock = null)
    {
        var store = new AuthorityStore(directory, clock);
        var state = store._files.Read();
        var certificates = Directory.Exists(directory) ? store.List(store._files.ReadTrusted(), state?.Issuing.CertificatePem) : [];
        return certificates.Count > 0
            ? new CertificateReport(certificates, state?.Stage)
            : throw new AuthorityException($"{Path.Combine(directory, "*.crt")}: there is no certificate. Make an authority with 'chirps certs init', or name another directory with --directory");
    }

    /// <summary>Issues a development certificate for a node.</summary>
    /// <exception cref="AuthorityException">The authority no longer exists, or has expired.</exception>
    public TlsMaterial Issue(string cluster, string node) => Issue(State(), new NodeRequest(cluster, node, DevelopmentNodeLifetime, ExtraNames.None));

    /// <summary>Issues a development certificate for a node, and stores it in the directory of the authority in place of an earlier one.</summary>
    /// <exception cref="AuthorityException">The authority no longer exists, or has expired.</exception>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public TlsOptions IssueFiles(string cluster, string node)
    {
        using var directoryLock = _files.Lock();
        return Write(State(), [new NodeRequest(cluster, node, DevelopmentNodeLifetime, ExtraNames.None)])[0];
    }

    /// <summary>Issues certificates for nodes that have none yet, and stores them in the directory of the authority. All or none.</summary>
    /// <param name="requests">The requested certificates.</param>
    /// <param name="replace">Whether existing certificates may be overwritten.</param>
    /// <exception cref="AuthorityException">A name is invalid, or a node already has a certificate.</exception>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public IReadOnlyList<TlsOptions> IssueFiles(IReadOnlyList<NodeRequest> requests, bool replace)
    {
        using var directoryLock = _files.Lock();
        var state = State();
        var existing = FileNames.In(_files.Directory, ".crt");
        string[] names = [.. _ownNames, .. existing, .. requests.Select(static request => request.Node)];
        foreach (var request in requests)
        {
            CheckName(request.Node, "node");
            CheckName(request.Cluster, "cluster");
            if (!existing.Contains(request.Node) && FileNames.ProblemOf(request.Node, names) is { } problem)
            {
                throw new AuthorityException($"'{request.Node}' cannot be the name of a node with certificate files: {problem}");
            }

            var path = _files.Of(request.Node).CertPath;
            if (!replace && File.Exists(path))
            {
                throw new AuthorityException($"{path}: already exists. 'chirps certs rotate {request.Node}' replaces it with one of the same names, --force with the requested one");
            }
        }

        return Write(state, requests);
    }

    /// <summary>Issues certificates with new keys in place of those that the nodes have, for the same cluster and names. All or none.</summary>
    /// <param name="nodes">The nodes.</param>
    /// <param name="lifetime">How long they are valid from now; <see langword="null"/>: as long as before.</param>
    /// <exception cref="AuthorityException">A node has no certificate, or one that cannot be read.</exception>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public IReadOnlyList<TlsOptions> Reissue(IReadOnlyList<string> nodes, TimeSpan? lifetime)
    {
        using var directoryLock = _files.Lock();
        return Reissue(State(), [.. nodes.Select(Find)], lifetime);
    }

    /// <summary>Returns the names of the nodes whose certificates are in the directory, in order.</summary>
    /// <exception cref="IOException">The directory cannot be read.</exception>
    public IReadOnlyList<string> Nodes() => [.. _files.NodePaths().Select(path => Path.GetFileNameWithoutExtension(path))];

    private static void CheckName(string name, string what)
    {
        if (!MemberId.TryParse(name, out _))
        {
            throw new AuthorityException($"'{name}' is not a valid name for a {what}: use 1 to 63 characters from A-Z a-z 0-9 . _ -, beginning with a letter or digit");
        }

        if (what == "node" && _ownNames.Contains(name))
        {
            throw new AuthorityException($"'{name}' cannot be the name of a node: the authority's files have this name");
        }
    }

    private AuthorityState State() => _files.Read() ?? throw new AuthorityException(
        File.Exists(_files.TrustedPath)
            ? $"{_files.KeyPath}: is missing, or belongs to no certificate in {_files.TrustedPath}. Put the key of the authority there, or make a new authority with 'chirps certs init --force'"
            : $"{_files.TrustedPath}: there is no authority. Make one with 'chirps certs init', or name its directory with --directory");

    /// <summary>Whether an authority is valid for the whole lifetime of a new development certificate. One that was created while the clock was ahead is not.</summary>
    private bool CanIssue(AuthorityState? state)
    {
        var now = _clock.GetUtcNow();
        return state is not null && CertificateText.Validity(state.Issuing.CertificatePem) is var (from, until) && from <= now && until >= now + DevelopmentNodeLifetime;
    }

    private void Make(string name, TimeSpan lifetime, IEnumerable<string> others)
    {
        var made = DevelopmentCertificates.CreateAuthority(name, lifetime, _clock.GetUtcNow());

        // The certificate comes first: until its key follows, the previous authority continues to issue.
        var trusted = string.Concat(CertificateText.Split(made.CertificatePem).Concat(others));
        AtomicFile.WriteAll([(_files.TrustedPath, trusted, AtomicFile.Everybody), (_files.KeyPath, made.KeyPem, AtomicFile.OwnerOnly)]);
    }

    private TlsMaterial Issue(AuthorityState state, NodeRequest request)
    {
        var now = _clock.GetUtcNow();
        var expires = CertificateText.Validity(state.Issuing.CertificatePem).Until;
        if (expires <= now)
        {
            throw new AuthorityException($"{_files.TrustedPath}: the authority expired at {expires:u}. Make a new one with 'chirps certs init --force'; every node needs new files then");
        }

        var from = IsAfterRevocation ? now : now - SigningAuthority.ClockSkew;
        var issued = DevelopmentCertificates.IssueNode(state.Issuing, request.Cluster, request.Node, request.Lifetime + (now - from), from, request.Extra);
        return issued with { CertificatePem = CertificateText.WithIntermediates(issued.CertificatePem, state.Trusted), AuthorityPem = state.TrustedPem };
    }

    private List<TlsOptions> Write(AuthorityState state, IReadOnlyList<NodeRequest> requests)
    {
        List<(string Path, string Text, UnixFileMode Mode)> contents = [];
        foreach (var request in requests)
        {
            var files = _files.Of(request.Node);
            var issued = Issue(state, request);
            contents.Add((files.KeyPath, issued.KeyPem, AtomicFile.OwnerOnly));
            contents.Add((files.CertPath, issued.CertificatePem, AtomicFile.Everybody));
        }

        AtomicFile.WriteAll(contents);
        return [.. requests.Select(request => _files.Of(request.Node))];
    }

    private StoredCertificate Find(string node)
    {
        CheckName(node, "node");
        var path = _files.Of(node).CertPath;

        // Not File.Exists, which would find the files of 'ca' for 'CA' where case is ignored.
        return FileNames.In(_files.Directory, ".crt").Contains(node)
            ? StoredCertificate.Read(path, File.ReadAllText(path), isAuthority: false, _clock.GetUtcNow())
            : throw new AuthorityException($"{path}: there is no certificate to replace. 'chirps certs issue {node}' makes the first one");
    }

    private List<TlsOptions> Reissue(AuthorityState state, IReadOnlyList<StoredCertificate> certificates, TimeSpan? lifetime)
    {
        var requests = certificates.Select(one => one.Identity is { } identity
            // Without the time by which it was backdated, which Issue adds again.
            ? new NodeRequest(identity.Cluster, identity.Node, lifetime ?? one.Until - one.From - SigningAuthority.ClockSkew, one.Extra)
            : throw new AuthorityException($"{one.File}: {one.Warnings[^1]}. Remove it, or issue it again with 'chirps certs issue --force'")).ToList();
        return Write(state, requests);
    }

    private List<StoredCertificate> List(IReadOnlyList<string> trusted, string? issuing)
    {
        var now = _clock.GetUtcNow();
        var authorities = trusted.Select(pem => StoredCertificate.Read(_files.TrustedPath, pem, isAuthority: true, now));
        return [.. authorities, .. _files.NodePaths().Select(path => WithWarnings(StoredCertificate.Read(path, File.ReadAllText(path), isAuthority: false, now), trusted, issuing))];
    }

    private static StoredCertificate WithWarnings(StoredCertificate certificate, IReadOnlyList<string> trusted, string? issuing)
    {
        if (certificate.Pem.Length == 0)
        {
            return certificate;
        }

        var warnings = certificate.Warnings.ToList();
        if (!trusted.Any(authority => CertificateText.IsIssuedBy(certificate.Pem, authority)))
        {
            warnings.Add("of an authority that ca.crt does not have");
        }
        else if (issuing is not null && !CertificateText.IsIssuedBy(certificate.Pem, issuing))
        {
            warnings.Add("of the old authority");
        }

        var key = Path.ChangeExtension(certificate.File, ".key");
        if (!File.Exists(key))
        {
            warnings.Add("its key is missing");
        }
        else if (!CertificateText.IsKeyOf(File.ReadAllText(key), certificate.Pem))
        {
            warnings.Add("its key file has the key of another certificate");
        }
        else if (!OperatingSystem.IsWindows() && (File.GetUnixFileMode(key) & ~AtomicFile.OwnerOnly) != 0)
        {
            warnings.Add("others can read its key");
        }

        return certificate with { Warnings = warnings };
    }
}
