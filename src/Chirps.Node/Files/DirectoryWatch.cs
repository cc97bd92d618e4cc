namespace Chirps.Node.Credentials;

/// <summary>Reports changes in directories if the system supports it. Reports can be missing, so users must also poll.</summary>
internal sealed class DirectoryWatch : IDisposable
{
    private readonly List<FileSystemWatcher> _watchers = [];

    /// <param name="directories">The directories. Those that cannot be watched are ignored.</param>
    /// <param name="changed">Called on a system thread, possibly many times for one change.</param>
    public DirectoryWatch(IEnumerable<string> directories, Action changed)
    {
        foreach (var directory in directories)
        {
            Watch(directory, changed);
        }
    }

    /// <summary>The number of watched directories.</summary>
    public int Count => _watchers.Count;

    public void Dispose() => _watchers.ForEach(watcher => watcher.Dispose());

    private void Watch(string directory, Action changed)
    {
        FileSystemWatcher? watcher = null;
        try
        {
            // The whole directory is watched, not only the files: a mounted secret changes by renaming a link beside them.
            watcher = new FileSystemWatcher(directory);
            watcher.Changed += (_, _) => changed();
            watcher.Created += (_, _) => changed();
            watcher.Renamed += (_, _) => changed();
            watcher.Error += (_, _) => changed();
            watcher.EnableRaisingEvents = true;
            _watchers.Add(watcher);
        }
        catch (Exception exception) when (exception is IOException or ArgumentException or UnauthorizedAccessException or PlatformNotSupportedException)
        {
            // The directory does not exist, or the system's limit of watches is reached (fs.inotify.max_user_instances).
            watcher?.Dispose();
        }
    }
}
