namespace Chirps.Base;

/// <summary>Tells whether a path still leads to the same file. Keep the file open, so that the system does not reuse its inode.</summary>
internal sealed class FileIdentity(string path)
{
    private readonly FileStatus? _first = FileStatus.Of(path);

    public string Path { get; } = path;

    /// <summary>Whether the file, or a directory above it, was deleted, moved or replaced. Only Linux reveals a replacement.</summary>
    public bool IsLost => (_first, FileStatus.Of(Path)) is ({ } first, { } now) ? (first.Device, first.Inode) != (now.Device, now.Inode) : IsMissing(Path);

    /// <summary>Returns whether a file is known not to exist. <see cref="File.Exists"/> also denies a file that cannot be examined.</summary>
    public static bool IsMissing(string path)
    {
        try
        {
            // This property returns -1 for a missing file, and throws for other errors.
            return (int)new FileInfo(path).Attributes == -1;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return exception is FileNotFoundException or DirectoryNotFoundException;
        }
    }
}
