namespace Chirps.Faults.Lab;

/// <summary>A small file system in memory, which every user may write to. Needs root.</summary>
internal sealed class MemoryDisk : IAsyncDisposable
{
    private MemoryDisk()
    {
    }

    public string Path { get; } = Directory.CreateTempSubdirectory("chirps-disk-").FullName;

    private DriveInfo Drive => new(Path);

    public static async Task<MemoryDisk> MountAsync(string size)
    {
        var disk = new MemoryDisk();
        await ChildProcess.RunAsync("mount", "-t", "tmpfs", "-o", $"size={size},mode=1777", "tmpfs", disk.Path);
        return disk;
    }

    /// <summary>Shrinks it to what it holds. Filling it with a file would race with a program that writes.</summary>
    public Task FillAsync() => ResizeAsync(Drive.TotalSize - Drive.TotalFreeSpace + 65_536);

    public Task FreeAsync() => ResizeAsync(2 * Drive.TotalSize);

    public async ValueTask DisposeAsync()
    {
        await ChildProcess.RunAsync("umount", "--lazy", Path);
        Directory.Delete(Path);
    }

    private Task<string> ResizeAsync(long bytes) => ChildProcess.RunAsync("mount", "-o", $"remount,size={bytes}", Path);
}
