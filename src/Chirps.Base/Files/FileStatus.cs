using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Chirps.Base;

/// <summary>What Linux knows about a file, and .NET does not tell.</summary>
/// <param name="Device">The file system.</param>
/// <param name="Inode">The file in it.</param>
/// <param name="Links">The number of its names.</param>
/// <param name="Owner">The id of its user.</param>
/// <param name="IsSpecial">Whether it is a device, a pipe or a socket.</param>
internal readonly partial record struct FileStatus(ulong Device, ulong Inode, uint Links, uint Owner, bool IsSpecial)
{
    private const int WorkingDirectory = -100; // AT_FDCWD
    private const int CachedOfDescriptor = 0x5000; // AT_EMPTY_PATH | AT_STATX_DONT_SYNC
    private const uint Wanted = 0x10D; // STATX_INO | STATX_UID | STATX_NLINK | STATX_TYPE
    private const int TypeMask = 0xf000, RegularFile = 0x8000, Folder = 0x4000;

    // Unlike struct stat, struct statx has the same layout on all processors.
    private const int StatusBytes = 256;
    private const int LinksAt = 16;
    private const int OwnerAt = 20;
    private const int ModeAt = 28;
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
            return _isSupported && ReadStatus(directory, path, flags, Wanted, status) == 0 ? Parse(status) : null;
        }
        catch (EntryPointNotFoundException)
        {
            _isSupported = false;
            return null;
        }
    }

    private static FileStatus Parse(ReadOnlySpan<byte> status) => new(
        BitConverter.ToUInt64(status[DeviceAt..]),
        BitConverter.ToUInt64(status[InodeAt..]),
        BitConverter.ToUInt32(status[LinksAt..]),
        BitConverter.ToUInt32(status[OwnerAt..]),
        (BitConverter.ToUInt16(status[ModeAt..]) & TypeMask) is not (RegularFile or Folder));

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ReadStatus(int directory, string path, int flags, uint mask, Span<byte> status);
}
