namespace Chirps.Base;

/// <summary>An entry in the mount table of Linux; see proc_pid_mountinfo(5).</summary>
/// <param name="Type">The type of the file system.</param>
/// <param name="Root">The directory of that file system that is mounted.</param>
/// <param name="Options">The options of the file system.</param>
internal sealed record Mount(string Type, string Root, string[] Options)
{
    /// <summary>The most symbolic links that Linux follows in one path.</summary>
    private const int LinksMax = 40;

    /// <summary>The option of NFS or SMB that hides locks from other machines; <see langword="null"/> if there is none.</summary>
    public string? LocalLockOption => Array.Find(Options, static option => option is "nobrl" or "nolock" or "local_lock=all" or "local_lock=flock");

    /// <summary>Returns the mount that a path is on, or would be created on; <see langword="null"/> if that cannot be determined.</summary>
    public static Mount? Of(string path)
    {
        try
        {
            return OperatingSystem.IsLinux() ? Of(ResolveLinks(Path.GetFullPath(path), LinksMax), File.ReadLines("/proc/self/mountinfo")) : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Returns the innermost mount that contains a path.</summary>
    /// <param name="path">An absolute path without symbolic links.</param>
    /// <param name="table">The lines of the table: <c>ID PARENT DEVICE ROOT MOUNT-POINT OPTIONS [TAGS] - TYPE SOURCE OPTIONS</c>.</param>
    public static Mount? Of(string path, IEnumerable<string> table)
    {
        (int Length, Mount? Mount) innermost = default;
        foreach (var line in table)
        {
            if (line.Split(" - ", 2) is not [var mount, var system] || mount.Split(' ') is not [_, _, _, var root, var escaped, ..])
            {
                continue;
            }

            // Of two mounts at one point, the later one hides the other.
            var point = Unescape(escaped).TrimEnd('/') + "/";
            if (point.Length >= innermost.Length && (path + "/").StartsWith(point, StringComparison.Ordinal))
            {
                var fields = system.Split(' ');
                innermost = (point.Length, new Mount(fields[0], root, fields[^1].Split(',')));
            }
        }

        return innermost.Mount;
    }

    private static string Unescape(string text) => text
        .Replace(@"\040", " ", StringComparison.Ordinal)
        .Replace(@"\011", "\t", StringComparison.Ordinal)
        .Replace(@"\012", "\n", StringComparison.Ordinal)
        .Replace(@"\134", @"\", StringComparison.Ordinal);

    /// <summary>Resolves the links in all parts of a path: a folder of an image is often a link to a volume.</summary>
    private static string ResolveLinks(string path, int linksLeft)
    {
        var resolved = "/";
        foreach (var name in path.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            var next = Path.GetFullPath(name, resolved);
            var target = linksLeft > 0 && Directory.Exists(next) ? new DirectoryInfo(next).LinkTarget : null;
            resolved = target is null ? next : ResolveLinks(Path.Combine(resolved, target), linksLeft - 1);
        }

        return resolved;
    }
}
