using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>The real disk of a server, which becomes full after a number of writes.</summary>
internal sealed class FillingDisk(string root) : IServerDisk
{
    private readonly ServerDisk _disk = new(root);
    private int _writesLeft = int.MaxValue;

    /// <summary>Number of writes that still succeed: new files and directories, renames, and data.</summary>
    public int WritesLeft
    {
        set => Volatile.Write(ref _writesLeft, value);
    }

    public ILogDirectory Open(string path)
    {
        if (!Exists(path))
        {
            Write();
        }

        return new FillingDirectory(this, _disk.Open(path));
    }

    public bool Exists(string path) => _disk.Exists(path);

    public string[] DirectoriesIn(string path) => _disk.DirectoriesIn(path);

    public void Remove(string path) => _disk.Remove(path);

    public bool FinishRemoval(string path) => _disk.FinishRemoval(path);

    public string Move(string path, string into)
    {
        Write();
        return _disk.Move(path, into);
    }

    private void Write()
    {
        if (Interlocked.Decrement(ref _writesLeft) < 0)
        {
            Volatile.Write(ref _writesLeft, 0);
            throw new DiskFullException();
        }
    }

    private sealed class FillingDirectory(FillingDisk disk, ILogDirectory directory) : ILogDirectory
    {
        public IReadOnlyList<string> Files() => directory.Files();

        public ILogFile Create(string name)
        {
            disk.Write();
            return new FillingFile(disk, directory.Create(name));
        }

        public ILogFile Open(string name) => new FillingFile(disk, directory.Open(name));

        public void Delete(string name) => directory.Delete(name);

        public void Rename(string from, string to)
        {
            disk.Write();
            directory.Rename(from, to);
        }

        public void Sync() => directory.Sync();
    }

    private sealed class FillingFile(FillingDisk disk, ILogFile file) : ILogFile
    {
        public long Length => file.Length;

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            try
            {
                disk.Write();
            }
            catch (DiskFullException)
            {
                // A full disk stores a part of the bytes.
                file.Write(bytes[..(bytes.Length / 2)], position);
                throw;
            }

            file.Write(bytes, position);
        }

        public int Read(Span<byte> bytes, long position) => file.Read(bytes, position);

        public void Sync() => file.Sync();

        public void Truncate(long length) => file.Truncate(length);

        public void Dispose() => file.Dispose();
    }
}
