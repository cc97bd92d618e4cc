using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using System.Text;

namespace Chirps.Base;

/// <summary>Writes small files atomically: a reader sees the old content or the new, never a part.</summary>
internal static class AtomicFile
{
    /// <summary>Mode of a file that only its owner may read.</summary>
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Mode of a file that all users may read.</summary>
    public const UnixFileMode Everybody = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>Suffix of a file's name while the file is being written.</summary>
    public const string TemporarySuffix = ".new";

    private const int BufferBytes = 4096;

    /// <summary>Replaces the file by renaming a complete one over it. Creates the directory if necessary. The file and its name are on stable storage when this returns.</summary>
    /// <exception cref="IOException">The directory cannot be written; the file has its old or its new content.</exception>
    public static void Write(string path, string text, UnixFileMode mode)
    {
        DiskSync.MakeDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);

        // A file that was left behind by a killed process would keep its mode.
        var temporary = path + TemporarySuffix;
        File.Delete(temporary);
        using (var stream = Create(temporary, mode))
        {
            stream.Write(Encoding.UTF8.GetBytes(text));
            DiskSync.File(stream);
        }

        File.Move(temporary, path, overwrite: true);
        DiskSync.Name(path);
    }

    /// <summary>Creates a file with its permissions, so that there is no moment in which others can open it.</summary>
    private static FileStream Create(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
        {
            return new FileStream(path, new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = mode });
        }

        return mode == OwnerOnly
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
