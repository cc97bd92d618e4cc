using Chirps.Base;

namespace Chirps.Silo.Commands;

/// <summary>Finds the file that a command replaces by renaming. A rename onto a symbolic link would replace the link, and leave the file behind it outdated.</summary>
internal static class OutputPath
{
    /// <summary>Follows symbolic links. The file at their end need not exist.</summary>
    /// <exception cref="CommandException">The link cannot be followed, or the path leads to a device, a pipe or a socket.</exception>
    public static string Resolve(string path)
    {
        try
        {
            var file = new FileInfo(path);
            var isLink = file.LinkTarget is not null;
            var isSpecial = FileStatus.Of(file.FullName)?.IsSpecial;
            if (isSpecial == true)
            {
                throw NotAFile(path);
            }

            // Where the type is unknown, an empty file may be a pipe.
            if (isLink || (isSpecial is null && file is { Exists: true, Length: 0 }))
            {
                CheckByOpening(path);
            }

            var target = isLink ? Follow(file.FullName) : file.FullName;
            return Path.GetDirectoryName(target) == "/dev" ? throw NotAFile(path) : target;
        }
        catch (Exception exception) when (FileErrors.Is(exception))
        {
            throw new CommandException(ExitCode.Usage, FileErrors.Explain(path, exception));
        }
    }

    private static IOException NotAFile(string path) => new($"{path} is a device or a pipe, not a file");

    /// <summary>Lets the system follow the link first. It refuses a cycle and, where links are protected, the link of another user in a shared directory.</summary>
    private static void CheckByOpening(string path)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            if (!file.CanSeek)
            {
                throw NotAFile(path);
            }
        }
        catch (FileNotFoundException)
        {
            // The command creates the file.
        }
    }

    /// <summary>Resolves each directory too, because <c>..</c> in a link refers to the real parent. <see cref="File.ResolveLinkTarget"/> does not.</summary>
    private static string Follow(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent)
        {
            return path;
        }

        var directory = Follow(parent);
        if (!Directory.Exists(directory))
        {
            throw new DirectoryNotFoundException($"the directory {directory} does not exist");
        }

        // /dev/stdout leads here. After a rename, the descriptor would still refer to the old file.
        if (directory == $"/proc/{Environment.ProcessId}/fd" && !Directory.Exists(path))
        {
            throw new IOException($"{path} is an open descriptor, not the name of a file");
        }

        var file = new FileInfo(Path.Combine(directory, Path.GetFileName(path)));
        return file.LinkTarget is { } target ? Follow(Path.Combine(directory, target)) : file.FullName;
    }
}
