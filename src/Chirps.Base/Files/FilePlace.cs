namespace Chirps.Base;

/// <summary>Distinguishes a file or a directory from its copies, even from one with the same path in another container or on another machine.</summary>
internal static class FilePlace
{
    private const string BootIdPath = "/proc/sys/kernel/random/boot_id";

    /// <summary>Returns one word for the boot of the machine, the device and the inode; <see langword="null"/> if the system does not tell them.</summary>
    public static string? Of(string path)
    {
        try
        {
            return FileStatus.Of(path) is { } status ? $"{File.ReadAllText(BootIdPath).Trim()}/{status.Device:x}/{status.Inode:x}" : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
