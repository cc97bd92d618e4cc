using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Embedded;

/// <summary>The data directory of a server in the file system.</summary>
internal sealed class ServerDisk(string root) : IServerDisk
{
    private const string RemovedSuffix = ".removed";

    public ILogDirectory Open(string path) => new DiskDirectory(At(path));

    public bool Exists(string path) => Directory.Exists(At(path));

    public string[] DirectoriesIn(string path) => Exists(path) ? [.. Directory.EnumerateDirectories(At(path)).Select(static found => Path.GetFileName(found))] : [];

    public void Remove(string path)
    {
        var full = At(path);
        if (!Directory.Exists(full))
        {
            return;
        }

        var marked = full + RemovedSuffix;
        if (Directory.Exists(marked))
        {
            Directory.Delete(marked, recursive: true);
        }

        // The rename is not synced: if a power failure restores the directory, the next start moves it aside.
        Directory.Move(full, marked);
        Directory.Delete(marked, recursive: true);
    }

    public bool FinishRemoval(string path)
    {
        if (!path.EndsWith(RemovedSuffix, StringComparison.Ordinal))
        {
            return false;
        }

        Directory.Delete(At(path), recursive: true);
        return true;
    }

    public string Move(string path, string into)
    {
        var names = Open(into);
        var target = Path.Combine(At(into), Path.GetFileName(path));
        for (var number = 2; Directory.Exists(target); number++)
        {
            target = Path.Combine(At(into), $"{Path.GetFileName(path)}-{number}");
        }

        Directory.Move(At(path), target);
        names.Sync();
        return target;
    }

    private string At(string path) => Path.GetFullPath(Path.Combine(root, path));
}
