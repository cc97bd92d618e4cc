using System.Text;

namespace Chirps.Base;

/// <summary>Writes small files atomically: a reader sees the old content or the new, never a part.</summary>
internal static class AtomicFile
{
    /// <summary>Mode of a file that only its owner may read.</summary>
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Mode of a file that all users may read.</summary>
    public const UnixFileMode Everybody = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>Suffix of a file's name while the file is being written.</summary>
    public const string TemporarySuffix = ".new";

    /// <summary>Replaces the file by renaming a complete one over it. Creates the directory if necessary. The file and its name are on stable storage when this returns.</summary>
    /// <exception cref="IOException">The directory cannot be written; the file has its old or its new content.</exception>
    public static void Write(string path, string text, UnixFileMode mode) => WriteAll([(path, text, mode)]);

    /// <summary>As <see cref="Write"/>, for files that belong together: a failed write or sync leaves all of them old, or all new.</summary>
    /// <remarks>A crash or a failed rename can leave any of them renamed. The others are then complete under their temporary names.</remarks>
    public static void WriteAll(IReadOnlyList<(string Path, string Text, UnixFileMode Mode)> files)
    {
        string[] paths = [.. files.Select(static file => file.Path).Distinct()];
        try
        {
            foreach (var (path, text, mode) in files)
            {
                WriteTemporary(path + TemporarySuffix, text, mode);
            }

            if (paths.Length > 1)
            {
                SyncNames(paths);
            }
        }
        catch (IOException)
        {
            foreach (var temporary in paths.Select(static path => path + TemporarySuffix).Where(File.Exists))
            {
                FileSystem.Delete(temporary);
            }

            throw;
        }

        foreach (var path in paths)
        {
            FileSystem.Move(path + TemporarySuffix, path, overwrite: true);
        }

        SyncNames(paths);
    }

    private static void SyncNames(string[] paths)
    {
        foreach (var path in paths.DistinctBy(static path => Path.GetDirectoryName(path)))
        {
            DiskSync.Name(path);
        }
    }

    private static void WriteTemporary(string path, string text, UnixFileMode mode)
    {
        DiskSync.MakeDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);

        // A file that was left behind by a killed process would keep its mode.
        FileSystem.Delete(path);
        using var file = FileSystem.Create(path, mode);
        file.Write(Encoding.UTF8.GetBytes(text), 0);
        file.Sync();
    }
}
