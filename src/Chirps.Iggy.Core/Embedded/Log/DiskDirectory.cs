namespace Chirps.Iggy.Embedded.Log;

/// <summary>A directory in the file system. It is created if necessary, with access for its owner only.</summary>
internal sealed class DiskDirectory : ILogDirectory
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly string _path;

    public DiskDirectory(string path)
    {
        _path = Path.GetFullPath(path);
        try
        {
            DiskSync.MakeDirectory(_path, OwnerOnly);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    public IReadOnlyList<string> Files() => [.. Directory.EnumerateFiles(_path).Select(file => Path.GetFileName(file))];

    public ILogFile Create(string name) => Open(name, FileMode.CreateNew);

    public ILogFile Open(string name) => Open(name, FileMode.Open);

    public void Delete(string name) => File.Delete(Path.Combine(_path, name));

    public void Rename(string from, string to)
    {
        try
        {
            File.Move(Path.Combine(_path, from), Path.Combine(_path, to), overwrite: true);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    public void Sync() => DiskSync.Directory(_path);

    private DiskFile Open(string name, FileMode mode)
    {
        try
        {
            return new DiskFile(File.OpenHandle(Path.Combine(_path, name), mode, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete));
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }
}
