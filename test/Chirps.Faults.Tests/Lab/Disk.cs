namespace Chirps.Faults.Lab;

/// <summary>The data directory of a node. Change it only while no process writes to it.</summary>
internal sealed class Disk(string path)
{
    private bool _isMounted;

    public string Path => path;

    private string Copy => $"{path}.copy";

    public void Erase() => Directory.Delete(path, recursive: true);

    public async Task BackUpAsync()
    {
        await ChildProcess.RunAsync("rm", "-rf", Copy);
        await ChildProcess.RunAsync("cp", "-a", path, Copy);
    }

    public void Restore()
    {
        Erase();
        Directory.Move(Copy, path);
    }

    /// <summary>Moves the files to a small file system in memory, and fills it. Needs root.</summary>
    public async Task FillAsync()
    {
        await BackUpAsync();
        await ChildProcess.RunAsync("mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", path);
        _isMounted = true;
        await ChildProcess.RunAsync("cp", "-a", $"{Copy}/.", path);
        await ChildProcess.RunAsync("fallocate", "--length", $"{new DriveInfo(path).AvailableFreeSpace}", $"{path}/ballast");
    }

    /// <summary>Frees the space that <see cref="FillAsync"/> took. The node may be running.</summary>
    public void Free() => File.Delete($"{path}/ballast");

    /// <summary>Moves the files back to the real disk.</summary>
    public async Task UnmountAsync()
    {
        if (_isMounted)
        {
            await BackUpAsync();
            await ChildProcess.RunAsync("umount", path);
            _isMounted = false;
            Restore();
        }
    }
}
