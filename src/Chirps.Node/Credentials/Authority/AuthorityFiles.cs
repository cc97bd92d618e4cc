using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>The files of an authority. Each is read and written as a whole. Several processes may use them, and change them in turn.</summary>
/// <remarks>
/// <c>ca.crt</c>: all trusted authorities. <c>ca.key</c>: the key of the one that issues. During a change of the authority
/// also <c>ca-next.key</c>, the key of the one that will issue next, and <c>ca-old.crt</c>, the one that will be removed.
/// </remarks>
internal sealed class AuthorityFiles(string directory)
{
    private const int LockAttemptsMax = 200; // ten seconds, with the pause
    private static readonly TimeSpan _lockRetryDelay = TimeSpan.FromMilliseconds(50);

    public string Directory { get; } = directory;

    public string TrustedPath { get; } = Path.Combine(directory, "ca.crt");

    public string KeyPath { get; } = Path.Combine(directory, "ca.key");

    public string NextKeyPath { get; } = Path.Combine(directory, "ca-next.key");

    public string OldPath { get; } = Path.Combine(directory, "ca-old.crt");

    private string LockPath => Path.Combine(Directory, ".lock");

    /// <summary>Waits until no other process changes the directory, and completes what an interrupted one has left. Dispose the result to end the turn.</summary>
    /// <exception cref="IOException">The directory cannot be written, or another process does not end its turn.</exception>
    public FileStream Lock()
    {
        var turn = WaitForTurn();
        try
        {
            foreach (var path in UnrenamedHalves())
            {
                FileSystem.Move(path + AtomicFile.TemporarySuffix, path, overwrite: true);
                DiskSync.Name(path);
            }

            return turn;
        }
        catch
        {
            turn.Dispose();
            throw;
        }
    }

    /// <summary>Completes interrupted replacements for a reader. Writes nothing if there are none.</summary>
    public void TryFinishReplacements()
    {
        try
        {
            if (UnrenamedHalves().Length > 0)
            {
                Lock().Dispose();
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The reader reports that key and certificate do not match.
        }
    }

    /// <summary>Keeps what is left of a damaged authority. One of its two files is usually intact.</summary>
    public void KeepCopies()
    {
        foreach (var path in new[] { TrustedPath, KeyPath }.Where(File.Exists))
        {
            DamagedFile.KeepCopy(path, File.ReadAllText(path));
        }
    }

    /// <summary>Reads the state of the directory.</summary>
    /// <returns><see langword="null"/> if there is no authority, or its key is missing.</returns>
    public AuthorityState? Read()
    {
        if (!File.Exists(TrustedPath) || !File.Exists(KeyPath))
        {
            return null;
        }

        var trusted = ReadTrusted();
        if (Pair(trusted, KeyPath) is not { } issuing)
        {
            return null;
        }

        var old = File.Exists(OldPath) ? CertificateText.Split(SmallFile.ReadText(OldPath)) : [];
        return new AuthorityState(trusted, issuing, Pair(trusted, NextKeyPath), [.. old.Where(one => trusted.Contains(one) && one != issuing.CertificatePem)]);
    }

    /// <summary>Returns all trusted authorities; none if their file does not exist.</summary>
    public IReadOnlyList<string> ReadTrusted() => File.Exists(TrustedPath) ? CertificateText.Split(SmallFile.ReadText(TrustedPath)) : [];

    public void WriteTrusted(IEnumerable<string> certificates) => AtomicFile.Write(TrustedPath, string.Concat(certificates), AtomicFile.Everybody);

    /// <summary>Returns the paths of a node's files.</summary>
    public TlsOptions Of(string node) => new()
    {
        CertPath = Path.Combine(Directory, $"{node}.crt"),
        KeyPath = Path.Combine(Directory, $"{node}.key"),
        CaPath = TrustedPath,
    };

    /// <summary>Returns the paths of the nodes' certificates, in the order of their names.</summary>
    public IEnumerable<string> NodePaths() => System.IO.Directory.EnumerateFiles(Directory, "*.crt")
        .Where(path => path != TrustedPath && path != OldPath)
        .Order(StringComparer.Ordinal);

    /// <summary>Finds the certificate that belongs to the key of an authority.</summary>
    /// <returns><see langword="null"/> if there is no key, or it belongs to none of them.</returns>
    public static DevelopmentAuthority? Pair(IReadOnlyList<string> trusted, string keyPath)
    {
        if (!File.Exists(keyPath))
        {
            return null;
        }

        var key = SmallFile.ReadText(keyPath);
        return trusted.FirstOrDefault(certificate => CertificateText.IsKeyOf(key, certificate)) is { } own ? new DevelopmentAuthority(own, key) : null;
    }

    /// <summary>A certificate and its key are replaced by two renames. After a crash between them, returns the file whose new content still has its temporary name.</summary>
    public static string? UnrenamedHalfOf(string certificatePath)
    {
        var keyPath = Path.ChangeExtension(certificatePath, ".key");
        if (Match(certificatePath, keyPath))
        {
            return null;
        }

        if (Match(certificatePath + AtomicFile.TemporarySuffix, keyPath))
        {
            return certificatePath;
        }

        return Match(certificatePath, keyPath + AtomicFile.TemporarySuffix) ? keyPath : null;
    }

    private static bool Match(string certificatePath, string keyPath) => File.Exists(certificatePath) && Pair(CertificateText.Split(SmallFile.ReadText(certificatePath)), keyPath) is not null;

    private string[] UnrenamedHalves() =>
    [
        .. FileNames.In(Directory, AtomicFile.TemporarySuffix)
            .Select(name => Path.Combine(Directory, Path.ChangeExtension(name, ".crt")))
            .Distinct()
            .Select(UnrenamedHalfOf)
            .OfType<string>(),
    ];

    private LockFile.Held WaitForTurn()
    {
        DiskSync.MakeDirectory(Directory);
        for (var attempt = 0; attempt < LockAttemptsMax; attempt++)
        {
            if (LockFile.TryOpen(LockPath) is { } turn)
            {
                return turn;
            }

            Thread.Sleep(_lockRetryDelay);
        }

        throw new IOException($"{Directory}: another process has been changing this authority for {(LockAttemptsMax * _lockRetryDelay).TotalSeconds:F0} seconds. Wait for it or end it, and try again");
    }
}
