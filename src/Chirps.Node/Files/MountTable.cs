namespace Chirps.Node;

/// <summary>Recognizes disks that do not last in the mount table of Linux; see proc_pid_mountinfo(5).</summary>
internal static class MountTable
{
    /// <summary>The most symbolic links that Linux follows in one path.</summary>
    private const int LinksMax = 40;

    /// <summary>Returns the kind of disk that a directory is on, or would be created on. Lasting if that cannot be determined.</summary>
    public static DiskKind DiskOf(string directory)
    {
        try
        {
            return OperatingSystem.IsLinux() ? DiskOf(ResolveLinks(Path.GetFullPath(directory), LinksMax), File.ReadLines("/proc/self/mountinfo")) : DiskKind.Lasting;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return DiskKind.Lasting;
        }
    }

    /// <summary>Returns the kind of the mount that contains a path.</summary>
    /// <param name="path">An absolute path without symbolic links.</param>
    /// <param name="table">The lines of the table: <c>ID PARENT DEVICE ROOT MOUNT-POINT OPTIONS [TAGS] - TYPE SOURCE OPTIONS</c>.</param>
    public static DiskKind DiskOf(string path, IEnumerable<string> table)
    {
        var (longest, disk) = (0, DiskKind.Lasting);
        foreach (var line in table)
        {
            if (line.Split(" - ", 2) is not [var mount, var system] || mount.Split(' ') is not [_, _, _, var root, var escaped, ..])
            {
                continue;
            }

            // Of two mounts at one point, the later one hides the other.
            var point = Unescape(escaped).TrimEnd('/') + "/";
            if (point.Length >= longest && (path + "/").StartsWith(point, StringComparison.Ordinal))
            {
                longest = point.Length;
                disk = IsTemporary(system.Split(' ')[0], root) ? DiskKind.Temporary : DiskKind.Lasting;
            }
        }

        return disk;
    }

    private static bool IsTemporary(string type, string root)
        => type is "overlay" or "fuse.fuse-overlayfs" or "tmpfs" or "ramfs" || root.Contains("/kubernetes.io~empty-dir/", StringComparison.Ordinal);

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
