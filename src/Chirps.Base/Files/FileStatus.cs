using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Chirps.Base;

/// <summary>What Linux knows about a file, and .NET does not tell.</summary>
/// <param name="Device">The file system.</param>
/// <param name="Inode">The file in it.</param>
/// <param name="Links">The number of its names.</param>
/// <param name="Owner">The id of its user.</param>
internal readonly partial record struct FileStatus(ulong Device, ulong Inode, uint Links, uint Owner)
{
    private const int WorkingDirectory = -100; // AT_FDCWD
    private const int CachedOfDescriptor = 0x5000; // AT_EMPTY_PATH | AT_STATX_DONT_SYNC
    private const uint Wanted = 0x10C; // STATX_INO | STATX_UID | STATX_NLINK

    // Unlike struct stat, struct statx has the same layout on all processors.
    private const int StatusBytes = 256;
    private const int LinksAt = 16;
    private const int OwnerAt = 20;
    private const int InodeAt = 32;
    private const int DeviceAt = 136;

    private static bool _isSupported = OperatingSystem.IsLinux();

    /// <returns><see langword="null"/> if the file is missing, or the system does not tell.</returns>
    public static FileStatus? Of(string path) => Read(WorkingDirectory, path, 0);

    /// <inheritdoc cref="Of(string)"/>
    public static FileStatus? Of(SafeFileHandle file) => Read((int)file.DangerousGetHandle(), "", CachedOfDescriptor);

    private static FileStatus? Read(int directory, string path, int flags)
    {
        Span<byte> status = stackalloc byte[StatusBytes];
        try
        {
            return _isSupported && ReadStatus(directory, path, flags, Wanted, status) == 0
                ? new(BitConverter.ToUInt64(status[DeviceAt..]), BitConverter.ToUInt64(status[InodeAt..]), BitConverter.ToUInt32(status[LinksAt..]), BitConverter.ToUInt32(status[OwnerAt..]))
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            _isSupported = false;
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ReadStatus(int directory, string path, int flags, uint mask, Span<byte> status);
}
