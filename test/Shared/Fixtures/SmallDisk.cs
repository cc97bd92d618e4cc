using System.Diagnostics;

namespace Chirps.Tests.Fakes;

/// <summary>The test needs a <see cref="SmallDisk"/>.</summary>
public sealed class NeedsSmallDiskAttribute : RequirementAttribute
{
    private static readonly Lazy<bool> _canMount = new(() =>
    {
        var path = Directory.CreateTempSubdirectory("chirps-mount-").FullName;
        var disk = SmallDisk.Mount(path, megabytes: 1);
        disk?.Dispose();
        Directory.Delete(path);
        return disk is not null;
    });

    public override string? Missing => _canMount.Value ? null : "It mounts a file system, which needs root on Linux.";
}

/// <summary>A directory on a separate file system that is small enough to fill. Only root can mount one.</summary>
internal sealed class SmallDisk : IDisposable
{
    private const int PageBytes = 4096;

    private readonly string _path;

    private SmallDisk(string path) => _path = path;

    private string Filler => Path.Combine(_path, "filler");

    /// <summary>Mounts a file system in memory.</summary>
    /// <param name="path">The directory; created if it does not exist.</param>
    /// <param name="megabytes">Its size.</param>
    /// <returns><see langword="null"/> if this machine does not allow it.</returns>
    public static SmallDisk? Mount(string path, int megabytes)
    {
        Directory.CreateDirectory(path);
        return Environment.IsPrivilegedProcess && OperatingSystem.IsLinux() && Run("mount", "-t", "tmpfs", "-o", $"size={megabytes}m", "tmpfs", path) ? new SmallDisk(path) : null;
    }

    /// <summary>Fills the remaining space.</summary>
    public void Fill()
    {
        using var file = new FileStream(Filler, new FileStreamOptions { Mode = FileMode.Append, Access = FileAccess.Write, BufferSize = 0 });
        var page = new byte[PageBytes];
        try
        {
            while (true)
            {
                file.Write(page);
            }
        }
        catch (IOException)
        {
            // The disk is full now.
        }
    }

    /// <summary>Uses up the inodes, so that no file or folder can be created.</summary>
    public void FillInodes()
    {
        Assert.True(Run("mount", "-o", "remount,nr_inodes=500", _path));
        Assert.Throws<IOException>(() => Enumerable.Range(0, 500).ToList().ForEach(number => File.Create($"{Filler}-{number}").Dispose()));
    }

    /// <summary>Frees the space.</summary>
    public void Free() => File.Delete(Filler);

    public void Dispose() => Run("umount", "-l", _path);

    /// <summary>Runs a program of the system, and returns whether it succeeded.</summary>
    internal static bool Run(string command, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(command, arguments) { RedirectStandardError = true })!;
        process.WaitForExit();
        return process.ExitCode == 0;
    }
}
