using System.Runtime.InteropServices;
using Chirps.Benchmarks.Network;

namespace Chirps.Faults.Lab;

/// <summary>A thin volume with ext4: a sparse image on a loop device, in a pool of memory. Its errors and losses are those of the kernel. Needs root.</summary>
/// <param name="path">Where it is mounted.</param>
internal sealed class Volume(string path)
{
    /// <summary><c>EXT4_IOC_SHUTDOWN</c>.</summary>
    private const uint Shutdown = 0x8004587D;

    /// <summary><c>EXT4_GOING_FLAGS_NOLOGFLUSH</c>: neither data nor the journal is written.</summary>
    private const uint WithoutFlush = 2;

    private const string Size = "128M";

    private bool _hasPool;
    private bool _isMounted;

    /// <summary>What this machine lacks for volumes; <see langword="null"/> if it has everything.</summary>
    public static string? Missing { get; } = NetworkLab.Missing ?? MissingTools();

    private string Pool => $"{path}.pool";

    private string Image => Path.Combine(Pool, "image");

    private string Ballast => Path.Combine(Pool, "ballast");

    /// <summary>A file on the volume, through which it is shut down.</summary>
    private string PowerSwitch => Path.Combine(path, "lost+found", "power");

    public async Task CreateAsync()
    {
        Directory.CreateDirectory(Pool);
        await ChildProcess.RunAsync("mount", "-t", "tmpfs", "-o", $"size={Size}", "tmpfs", Pool);
        _hasPool = true;
        await ChildProcess.RunAsync("truncate", "--size", Size, Image);
        await ChildProcess.RunAsync("mkfs.ext4", "-q", "-b", "4096", "-J", "size=48", "-E", "lazy_itable_init=0,lazy_journal_init=0", Image);

        // The journal and the tables keep their space in the pool. Mounting returns that of the free blocks.
        await ChildProcess.RunAsync("fallocate", "--length", Size, Image);
        await MountAsync();
    }

    /// <summary>Fills the pool. Writes still succeed, but the sync of a new block fails, and the kernel then treats that block as written.</summary>
    public async Task FailSyncsAsync()
    {
        // A freeze empties the journal. Otherwise it could not write its new directory blocks later, and the volume would become read-only.
        await ChildProcess.RunAsync("fsfreeze", "--freeze", path);
        await ChildProcess.RunAsync("fsfreeze", "--unfreeze", path);
        using var ballast = new FileStream(Ballast, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0);
        var block = new byte[1024 * 1024];
        try
        {
            while (true)
            {
                await ballast.WriteAsync(block);
            }
        }
        catch (IOException)
        {
            // The pool is full.
        }
    }

    public void Repair() => File.Delete(Ballast);

    /// <summary>Discards everything that has not reached the device, and mounts the rest. No process may use the volume.</summary>
    public async Task CutPowerAsync()
    {
        using (var file = File.OpenHandle(PowerSwitch))
        {
            var flags = WithoutFlush;
            if (Control((int)file.DangerousGetHandle(), Shutdown, in flags) != 0)
            {
                throw new InterruptedException($"{path} could not be shut down: {Marshal.GetLastPInvokeErrorMessage()}");
            }
        }

        await UnmountAsync();
        await MountAsync();
    }

    /// <summary>Removes whatever <see cref="CreateAsync"/> has created. The loop device ends with its mount.</summary>
    public async Task RemoveAsync()
    {
        if (_isMounted)
        {
            await UnmountAsync();
        }

        if (_hasPool)
        {
            // The loop device closes the image a moment later.
            await ChildProcess.RunAsync("umount", "--lazy", Pool);
            _hasPool = false;
            Directory.Delete(Pool);
        }
    }

    private static string? MissingTools()
        => File.Exists("/dev/loop-control") && Programs.IsInstalled("mkfs.ext4") && Programs.IsInstalled("fstrim") ? null : "Loop devices, mkfs.ext4 or fstrim are missing.";

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static extern int Control(int descriptor, nuint request, in uint flags);

    private async Task MountAsync()
    {
        Directory.CreateDirectory(path);
        await ChildProcess.RunAsync("mount", "-t", "ext4", "-o", "loop", Image, path);
        _isMounted = true;

        // Before the first write: ext4 then sets blocks aside for small files, and does not trim those.
        await ChildProcess.RunAsync("fstrim", path);
        await File.WriteAllTextAsync(PowerSwitch, "");
    }

    private async Task UnmountAsync()
    {
        await ChildProcess.RunAsync("umount", path);
        _isMounted = false;

        // A process with its own mount namespace has a copy of the mount, which would keep the file system and its cache. The copies end with the directory.
        Directory.Delete(path);
    }
}
