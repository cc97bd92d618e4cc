namespace Chirps.Node.Credentials;

/// <summary>Checks the certificates and keys in the directory of an authority by their content. Changes nothing.</summary>
internal static class AuthorityCheck
{
    /// <summary>Checks <c>ca.crt</c> and <c>ca.key</c> of a development authority, which a node replaces if they are damaged.</summary>
    public static FileFinding OfDevelopment(AuthorityFiles files)
    {
        const string AtStart = $"The node creates a new development authority, and keeps the former files as *{DamagedFile.CopySuffix}. Restart the other nodes that use it";
        var isNew = !File.Exists(files.TrustedPath) && !File.Exists(files.KeyPath);
        var problem = isNew ? null : ProblemOf(files.TrustedPath, needsKey: true);
        return problem is null ? FileFinding.Intact(files.Directory) : new FileFinding(files.Directory, FileVerdict.Repairable, problem, AtStart);
    }

    /// <summary>Checks an authority that the operator has created, and the certificates of nodes beside it.</summary>
    public static IEnumerable<FileFinding> Of(AuthorityFiles files)
    {
        // The key of the authority may be kept elsewhere.
        var authority = Finding(
            files.TrustedPath,
            ProblemOf(files.TrustedPath, needsKey: File.Exists(files.KeyPath)),
            "Restore ca.crt and ca.key from your copy, or create a new authority with 'chirps certs init --force'");
        yield return authority;

        var trusted = authority.Verdict == FileVerdict.Intact ? files.ReadTrusted() : null;
        foreach (var path in files.NodePaths())
        {
            var problem = ProblemOf(path, needsKey: true);
            if (problem is null && trusted is not null && !HasIssuer(SmallFile.ReadText(path), trusted))
            {
                problem = "no authority in ca.crt has signed it";
            }

            yield return Finding(path, problem, $"Run 'chirps certs issue {Path.GetFileNameWithoutExtension(path)} --force' with its former options");
        }
    }

    private static bool HasIssuer(string chain, IReadOnlyList<string> trusted)
    {
        try
        {
            return CertificateText.Split(chain).Skip(1).Concat(trusted).Any(issuer => CertificateText.IsIssuedBy(chain, issuer));
        }
        catch (Exception exception) when (CertificateText.IsCausedByContent(exception))
        {
            return false;
        }
    }

    private static FileFinding Finding(string path, string? problem, string remedy)
    {
        if (problem is null)
        {
            return FileFinding.Intact(path);
        }

        return AuthorityFiles.UnrenamedHalfOf(path) is null
            ? new FileFinding(path, FileVerdict.Blocked, problem, $"A node that uses it does not start, or is refused. {remedy}")
            : new FileFinding(path, FileVerdict.Repairable, "its replacement was interrupted", "The node completes the replacement");
    }

    private static string? ProblemOf(string path, bool needsKey)
    {
        var keyPath = Path.ChangeExtension(path, ".key");
        var (name, keyName) = (Path.GetFileName(path), Path.GetFileName(keyPath));
        if (!File.Exists(path))
        {
            return $"{name} is missing";
        }

        var text = SmallFile.ReadText(path);
        if (!CertificateText.IsIntact(text))
        {
            return $"{name} contains no certificate, or an invalid one";
        }

        return needsKey && AuthorityFiles.Pair(CertificateText.Split(text), keyPath) is null ? $"{keyName} is missing, or is not the key of {name}" : null;
    }
}
