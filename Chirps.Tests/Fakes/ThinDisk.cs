using Chirps.Tests.Operations;

namespace Chirps.Tests.Fakes;

/// <summary>Needs what a <see cref="ThinDisk"/> is made of.</summary>
public sealed class NeedsLoopDeviceAttribute : RequirementAttribute
{
    public override string? Missing
        => Environment.IsPrivilegedProcess && File.Exists("/dev/loop-control") && ExternalProgram.Find("mkfs.ext4") is not null ? null : "It needs root, a loop device and mkfs.ext4.";
}

/// <summary>A thin volume with ext4. When its pool is full, writes still succeed, and the sync of new data fails.</summary>
internal sealed class ThinDisk : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("chirps-thin-").FullName;

    public ThinDisk()
    {
        Pool = SmallDisk.Mount(Path.Combine(_root, "pool"), megabytes: 40)!;
        Directory.CreateDirectory(Folder);
        Run("truncate", "-s", "32M", Image);
        Run("mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=0", Image);

        // Only free blocks become holes, so the journal and the tables can always be written.
        Run("fallocate", "-l", "32M", Image);
        Run("mount", "-o", "loop", Image, Folder);
        Run("fstrim", Folder);
    }

    public SmallDisk Pool { get; }

    public string Folder => Path.Combine(_root, "volume");

    private string Image => Path.Combine(_root, "pool", "image");

    /// <summary>Drops the system's cache, as a restart of the machine does.</summary>
    public void Remount()
    {
        Run("umount", Folder);
        Run("mount", "-o", "loop", Image, Folder);
    }

    public void Dispose()
    {
        Run("umount", "-l", Folder);
        Pool.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    private static void Run(string command, params string[] arguments) => Assert.True(SmallDisk.Run(command, arguments), $"{command} {string.Join(' ', arguments)} failed");
}
