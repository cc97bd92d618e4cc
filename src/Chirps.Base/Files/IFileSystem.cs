namespace Chirps.Base;

/// <summary>The operations that change a disk. <see cref="FileSystem"/> describes them, and chooses the implementation.</summary>
internal interface IFileSystem
{
    IDataFile Open(string path, FileMode mode, FileShare share);

    IDataFile Create(string path, UnixFileMode permissions);

    void Move(string from, string to, bool overwrite);

    void Delete(string path);

    /// <summary>Creates a directory whose parent exists.</summary>
    void CreateDirectory(string path, UnixFileMode? permissions);

    void MoveDirectory(string from, string to);

    void DeleteDirectory(string path, bool recursive);

    void SyncDirectory(string path);
}
