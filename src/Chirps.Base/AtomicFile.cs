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
    public static void Write(string path, string text, UnixFileMode mode)
    {
        DiskSync.MakeDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);

        // A file that was left behind by a killed process would keep its mode.
        var temporary = path + TemporarySuffix;
        File.Delete(temporary);
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode;
        }

        using (var stream = new FileStream(temporary, options))
        {
            stream.Write(Encoding.UTF8.GetBytes(text));
            stream.Flush(flushToDisk: true);
        }

        File.Move(temporary, path, overwrite: true);
        DiskSync.Name(path);
    }
}
