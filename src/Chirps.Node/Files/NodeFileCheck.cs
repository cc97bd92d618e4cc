using Chirps.Engine.Membership;
using Chirps.Node.Credentials;
using Chirps.Node.Udp;

namespace Chirps.Node;

/// <summary>Checks the entries of a data directory that belong to the node itself. Changes nothing.</summary>
internal static class NodeFileCheck
{
    /// <summary>Returns whether a running node keeps this file locked.</summary>
    public static bool IsLock(string path) => GeneratedName.IsFile(path) || Path.GetFileName(path).StartsWith(NodeClaim.Prefix, StringComparison.Ordinal);

    /// <summary>Returns the files that are locked while a folder such as <c>outbox/node-1</c> may be in use.</summary>
    public static IEnumerable<string> LocksAbove(string folder)
    {
        var directory = Path.GetFullPath(Path.Combine(folder, "..", ".."));
        if (!MemberId.TryParse(Path.GetFileName(folder), out var node))
        {
            return [];
        }

        var configured = NodeClaim.PathOf(directory, node);
        var isGenerated = !File.Exists(configured) && File.Exists(NodeFile.Generation.PathOf(directory, node));
        return isGenerated ? Directory.GetFiles(directory).Where(GeneratedName.IsFile) : [configured];
    }

    /// <summary>Returns the marks of a newer version in a directory. Other checks would take its files for damaged ones.</summary>
    public static FileFinding[] Newer(string directory)
        => [.. NodeFile.Generation.NodesIn(directory).Select(node => FormatMark.Find(directory, node)?.ToFinding()).OfType<FileFinding>()];

    /// <summary>Returns the files whose absence from a directory a start would report.</summary>
    public static IEnumerable<FileFinding> Missing(string directory)
    {
        var path = Path.Combine(directory, GeneratedName.FirstFile);
        return !File.Exists(path) && GeneratedName.Resolve(path, null).Finding is { Verdict: not FileVerdict.Intact } finding ? [finding] : [];
    }

    /// <returns><see langword="null"/> for a folder that has no authority.</returns>
    public static IEnumerable<FileFinding>? OfFolder(string path)
    {
        var files = new AuthorityFiles(path);
        if (Path.GetFileName(path) == DevelopmentDirectory.Name)
        {
            return [AuthorityCheck.OfDevelopment(files)];
        }

        return File.Exists(files.TrustedPath) || File.Exists(files.KeyPath) ? AuthorityCheck.Of(files) : null;
    }

    /// <returns><see langword="null"/> for a file that no node reads.</returns>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    public static FileFinding? OfFile(string path)
    {
        var (directory, name) = (Path.GetDirectoryName(path)!, Path.GetFileName(path));
        if (NodeFile.All.FirstOrDefault(kind => kind.NodeOf(name) is not null) is { } found)
        {
            // The name of a node can end like a temporary file, a copy or a user's file. Such a name is configured, so it has a lock file.
            var node = found.NodeOf(name)!.Value;
            var isLeftover = Path.GetExtension(name) is AtomicFile.TemporarySuffix or DamagedFile.CopySuffix;
            var isForeign = Path.HasExtension(name) && !File.Exists(NodeFile.Generation.PathOf(directory, node));
            return (isLeftover || isForeign) && !File.Exists(NodeClaim.PathOf(directory, node)) ? null : found.Check(directory, node);
        }

        return name switch
        {
            KeyFile.DefaultName => OfKeys(path),
            _ when GeneratedName.IsFile(path) => GeneratedName.Resolve(path, SmallFile.ReadText(path).Trim()).Finding,
            _ when StoredCredentials.IsFile(path) => StoredCredentials.Check(path),
            _ when name.StartsWith(OwnStanding.FilePrefix, StringComparison.Ordinal) && new FileInfo(path).Length == 0 => FileFinding.Intact(path),

            // Any content will do.
            _ when IsLock(path) || name.StartsWith(NodeIdentity.ReservePrefix, StringComparison.Ordinal) => FileFinding.Intact(path),
            _ => null,
        };
    }

    private static FileFinding OfKeys(string path)
    {
        try
        {
            _ = KeyFile.Load(path);
            return FileFinding.Intact(path);
        }
        catch (KeyFileException exception)
        {
            var problem = exception.Message.Replace($"{path}: ", "", StringComparison.Ordinal).TrimEnd('.');
            return new FileFinding(path, FileVerdict.Blocked, problem, "A node with membership over UDP does not start. Copy the file from another member");
        }
    }
}
