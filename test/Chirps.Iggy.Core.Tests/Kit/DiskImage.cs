using System.Security.Cryptography;

namespace Chirps.Tests;

/// <summary>The content of a directory tree at one moment.</summary>
/// <param name="entries">Relative paths. Directories have no bytes.</param>
internal sealed class DiskImage(IEnumerable<(string Path, UnixFileMode Mode, byte[]? Bytes)> entries)
{
    /// <summary>Each directory comes before its content.</summary>
    public IReadOnlyList<(string Path, UnixFileMode Mode, byte[]? Bytes)> Entries { get; } = [.. entries.OrderBy(static entry => entry.Path, StringComparer.Ordinal)];

    public static DiskImage Of(string root) => new(Directory.EnumerateFileSystemEntries(root, "*", SearchOption.AllDirectories)
        .Select(path => (Path.GetRelativePath(root, path), ModeOf(path), BytesOf(path))));

    public static UnixFileMode ModeOf(string path) => OperatingSystem.IsWindows() ? UnixFileMode.None : File.GetUnixFileMode(path);

    /// <summary>Replaces the content of a directory.</summary>
    public void WriteTo(string root)
    {
        Array.ForEach(Directory.GetFiles(root), File.Delete);
        Array.ForEach(Directory.GetDirectories(root), static folder => Directory.Delete(folder, recursive: true));
        foreach (var (relative, mode, bytes) in Entries)
        {
            var path = Path.Combine(root, relative);
            if (bytes is null)
            {
                Directory.CreateDirectory(path);
            }
            else
            {
                File.WriteAllBytes(path, bytes);
            }

            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(path, mode);
            }
        }
    }

    public DiskImage WithoutEmptyFiles() => new(Entries.Where(static entry => entry.Bytes is not []));

    /// <summary>One line for each entry. Equal texts mean equal content.</summary>
    public override string ToString() => string.Join('\n', Entries.Select(static entry => entry.Path + Describe(entry.Bytes)));

    private static string Describe(byte[]? bytes) => bytes is null ? "/" : $" ({bytes.Length} bytes, {Convert.ToHexStringLower(SHA256.HashData(bytes), 0, 6)})";

    private static byte[]? BytesOf(string path)
    {
        if (Directory.Exists(path))
        {
            return null;
        }

        // A lock file is empty, and cannot be opened while it is held.
        return new FileInfo(path).Length == 0 ? [] : File.ReadAllBytes(path);
    }
}
