using System.Runtime.InteropServices;

namespace Chirps.Base;

/// <summary>Distinguishes a directory from its copies, even from one with the same path in another container or on another machine.</summary>
internal static partial class DirectoryPlace
{
    private const string BootIdPath = "/proc/sys/kernel/random/boot_id";
    private const int WorkingDirectory = -100; // AT_FDCWD
    private const uint WantsInode = 0x100; // STATX_INO

    // Unlike struct stat, struct statx has the same layout on all processors.
    private const int StatusBytes = 256;
    private const int InodeAt = 32;
    private const int DeviceAt = 136;

    /// <summary>Returns one word for the boot of the machine, the device and the inode; <see langword="null"/> if the system does not tell them.</summary>
    public static string? Of(string directory)
    {
        try
        {
            var status = new byte[StatusBytes];
            return OperatingSystem.IsLinux() && ReadStatus(WorkingDirectory, directory, 0, WantsInode, status) == 0
                ? $"{File.ReadAllText(BootIdPath).Trim()}/{BitConverter.ToUInt64(status, DeviceAt):x}/{BitConverter.ToUInt64(status, InodeAt):x}"
                : null;
        }
        catch (Exception exception) when (exception is EntryPointNotFoundException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ReadStatus(int directory, string path, int flags, uint mask, [Out] byte[] status);
}
