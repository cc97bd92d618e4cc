using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace Chirps.Base;

/// <summary>The file system of the operating system.</summary>
internal sealed class PhysicalFileSystem : IFileSystem
{
    private const int BufferBytes = 4096;

    public static PhysicalFileSystem Instance { get; } = new();

    public IDataFile Open(string path, FileMode mode, FileShare share)
    {
        var handle = File.OpenHandle(path, mode, FileAccess.ReadWrite, share);
        return new PhysicalFile(handle, handle);
    }

    public IDataFile Create(string path, UnixFileMode permissions)
    {
        var stream = CreateStream(path, permissions);
        return new PhysicalFile(stream.SafeFileHandle, stream);
    }

    public void Move(string from, string to, bool overwrite) => File.Move(from, to, overwrite);

    public void Delete(string path) => File.Delete(path);

    public void CreateDirectory(string path, UnixFileMode? permissions)
    {
        if (permissions is null || OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path);
        }
        else
        {
            Directory.CreateDirectory(path, permissions.Value);
        }
    }

    public void MoveDirectory(string from, string to) => Directory.Move(from, to);

    public void DeleteDirectory(string path, bool recursive) => Directory.Delete(path, recursive);

    public void SyncDirectory(string path) => DiskSync.PhysicalDirectory(path);

    private static FileStream CreateStream(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
        {
            return new FileStream(path, new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = mode });
        }

        return mode == AtomicFile.OwnerOnly
            ? new FileInfo(path).Create(FileMode.CreateNew, FileSystemRights.Write, FileShare.None, BufferBytes, FileOptions.None, OwnerOnlyAcl())
            : new FileStream(path, FileMode.CreateNew, FileAccess.Write);
    }

    /// <summary>Admits the current user, and the system and the administrators as Unix admits root. Nothing is inherited from the directory.</summary>
    [SupportedOSPlatform("windows")]
    private static FileSecurity OwnerOnlyAcl()
    {
        using var user = WindowsIdentity.GetCurrent();
        SecurityIdentifier[] admitted = [user.User!, new(WellKnownSidType.LocalSystemSid, null), new(WellKnownSidType.BuiltinAdministratorsSid, null)];
        var acl = new FileSecurity();
        acl.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        foreach (var account in admitted)
        {
            acl.AddAccessRule(new FileSystemAccessRule(account, FileSystemRights.FullControl, AccessControlType.Allow));
        }

        return acl;
    }
}
