namespace Chirps.Faults.Lab;

/// <summary>The data directory of a node. Change it only while no process writes to it.</summary>
internal sealed class Disk(string path)
{
    private bool _isMounted;
    private Volume? _volume;

    public string Path => path;

    /// <summary>The file system of <see cref="UseVolumeAsync"/>.</summary>
    public Volume Volume => _volume ?? throw new InvalidOperationException($"{path} has no volume.");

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

    public async Task CopyToAsync(Disk other)
    {
        Directory.CreateDirectory(other.Path);
        await ChildProcess.RunAsync("cp", "-a", $"{path}/.", other.Path);
    }

    /// <summary>Changes a bit in the middle of the largest file that matches a pattern, such as <c>log/*.log</c>.</summary>
    public void FlipBit(string pattern)
    {
        var file = new DirectoryInfo(path).GetFiles(pattern).MaxBy(static file => file.Length) ?? throw new InterruptedException($"{path} has no file {pattern}");
        var bytes = File.ReadAllBytes(file.FullName);
        bytes[bytes.Length / 2] ^= 1;
        File.WriteAllBytes(file.FullName, bytes);
    }

    /// <summary>Gives the disk, which must be empty, a separate file system.</summary>
    public Task UseVolumeAsync()
    {
        _volume = new Volume(path);
        return _volume.CreateAsync();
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

        if (_volume is not null)
        {
            try
            {
                await BackUpAsync();
            }
            finally
            {
                await _volume.RemoveAsync();
            }

            _volume = null;
            Directory.CreateDirectory(path);
            Restore();
        }
    }
}
