using Chirps.Engine.Membership;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>
/// The credentials of a node whose certificate was issued by the mesh. Key, certificate and authorities are in one file in the data directory, so that a crash cannot leave parts that do not match.
/// </summary>
internal sealed class StoredCredentials(string path, TimeProvider clock) : ICredentialSource
{
    private const string Folder = "certificates";
    private const string Extension = ".pem";

    private StoredFile? _last;

    public string Name => path;

    public IReadOnlyList<string> Directories { get; } = [Path.GetDirectoryName(Path.GetFullPath(path))!];

    /// <summary>Returns the path of a node's file. It has the name of the node, unless that would not work on every system.</summary>
    public static string PathOf(string dataDirectory, string node)
    {
        var directory = Path.Combine(dataDirectory, Folder);
        var escaped = Path.Combine(directory, FileNames.Escape(node) + Extension);
        var existing = FileNames.In(directory, Extension);
        var isUsable = existing.Contains(node) || FileNames.ProblemOf(node, existing) is null;
        return isUsable && !File.Exists(escaped) ? Path.Combine(directory, node + Extension) : escaped;
    }

    /// <summary>Returns whether a node with a configured name has such a file. It then no longer needs its invitation.</summary>
    public static bool Exist(NodeOptions node) => node.NodeId.Length > 0 && MemberId.TryParse(node.NodeId, out _) && File.Exists(PathOf(node.DataDirectory, node.NodeId));

    public static bool IsFile(string path) => Path.GetExtension(path) == Extension && Path.GetFileName(Path.GetDirectoryName(path)) == Folder;

    /// <summary>Checks a file that exists. Changes nothing.</summary>
    public static FileFinding Check(string path) => StoredFile.ParseIntact(SmallFile.ReadText(path)) is null ? DamageOf(path) : FileFinding.Intact(path);

    public static FileFinding DamageOf(string path) => new(
        path,
        FileVerdict.Repairable,
        "its key, certificate and authorities are incomplete or do not match",
        "The node gets a new certificate with the authority's key or a valid invitation. Without either it does not start: give it an invitation from 'chirps certs invite'");

    /// <summary>Reads the file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="last">The result of an earlier call. It is returned if the file has not changed.</param>
    /// <returns><see langword="null"/> if it is missing or damaged.</returns>
    /// <exception cref="TlsMaterialException">It cannot be read.</exception>
    public static StoredFile? Read(string path, StoredFile? last = null)
    {
        var text = ReadText(path) ?? "";
        return text == last?.Text ? last : StoredFile.ParseIntact(text);
    }

    /// <returns><see langword="null"/> if the file is missing.</returns>
    /// <exception cref="TlsMaterialException">It cannot be read.</exception>
    public static string? ReadText(string path)
    {
        try
        {
            return File.Exists(path) ? SmallFile.ReadText(path) : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new TlsMaterialException($"{path}: cannot be read: {exception.Message}", exception);
        }
    }

    public CredentialSnapshot Snapshot()
    {
        try
        {
            _last = Read(path, _last) ?? throw new TlsMaterialException($"{path}: is missing or damaged");
            var material = _last.Material;
            return new CredentialSnapshot(CredentialSnapshot.FingerprintOf(material), () =>
            {
                material.Check(path, path, path, clock.GetUtcNow());
                return material;
            });
        }
        catch (TlsMaterialException exception)
        {
            return CredentialSnapshot.Failed(exception.Message);
        }
    }
}
