namespace Chirps.Tests.Fakes;

/// <summary>Refuses the first two attempts to open a path, like a process that briefly has no file descriptors.</summary>
internal sealed class ScarceDescriptors(string ending) : IFileSystem
{
    private readonly PhysicalFileSystem _real = PhysicalFileSystem.Instance;
    private int _attempts;

    public bool HasPassed => Volatile.Read(ref _attempts) > 2;

    public IDataFile Open(string path, FileMode mode, FileShare share) => _real.Open(Admit(path), mode, share);

    public IDataFile Create(string path, UnixFileMode permissions) => _real.Create(Admit(path), permissions);

    public void SyncDirectory(string path) => _real.SyncDirectory(Admit(path));

    public void Move(string from, string to, bool overwrite) => _real.Move(from, to, overwrite);

    public void Delete(string path) => _real.Delete(path);

    public void CreateDirectory(string path, UnixFileMode? permissions) => _real.CreateDirectory(path, permissions);

    public void MoveDirectory(string from, string to) => _real.MoveDirectory(from, to);

    public void DeleteDirectory(string path, bool recursive) => _real.DeleteDirectory(path, recursive);

    private string Admit(string path)
        => path.EndsWith(ending, StringComparison.Ordinal) && Interlocked.Increment(ref _attempts) <= 2 ? throw new IOException("Too many open files", 24) : path;
}
