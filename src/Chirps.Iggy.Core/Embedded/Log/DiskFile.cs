using System.Diagnostics;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>A file of a log. It gives up its descriptor when <see cref="OpenFiles"/> asks for it, and opens itself again at the next use.</summary>
internal sealed class DiskFile : IDataFile
{
    private readonly DiskDirectory _directory;
    private readonly OpenFiles _limit;
    private readonly Lock _gate = new();
    private IDataFile? _open;
    private int _users;
    private bool _isDisposed;
    private bool _isUnsynced;
    private IOException? _failedSync;

    public DiskFile(DiskDirectory directory, OpenFiles limit, string name, FileMode mode)
    {
        (_directory, _limit, Name) = (directory, limit, name);
        Hold(mode).Dispose();
    }

    /// <summary>The name in the directory. It may change only while the file is held.</summary>
    public string Name { get; set; }

    /// <summary>The time of the last use, as a timestamp of <see cref="Stopwatch"/>.</summary>
    public long UsedAt { get; private set; }

    public long Length
    {
        get
        {
            using var held = Hold();
            return held.File.Length;
        }
    }

    /// <exception cref="DiskFullException">The disk is full. Some of the bytes may have been written.</exception>
    public void Write(ReadOnlySpan<byte> bytes, long position)
    {
        using var held = Hold();
        _isUnsynced = true;
        try
        {
            held.File.Write(bytes, position);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    public int Read(Span<byte> bytes, long position)
    {
        using var held = Hold();
        return held.File.Read(bytes, position);
    }

    public void Sync()
    {
        using var held = Hold();
        _isUnsynced = false;
        try
        {
            var earlier = Interlocked.Exchange(ref _failedSync, null);
            if (earlier is not null)
            {
                throw earlier;
            }

            held.File.Sync();
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    public void Truncate(long length)
    {
        using var held = Hold();
        held.File.Truncate(length);
    }

    /// <summary>Keeps the file open until the result or the file is disposed.</summary>
    public Held Hold(FileMode mode = FileMode.Open)
    {
        // Outside of the lock, because it takes those of other files.
        if (Volatile.Read(ref _open) is null)
        {
            _limit.MakeRoom();
        }

        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_open is null)
            {
                _open = _directory.OpenDescriptor(Name, mode);
                _limit.Add(this);
            }

            Interlocked.Increment(ref _users);
            UsedAt = Stopwatch.GetTimestamp();
            return new Held(this, _open);
        }
    }

    /// <summary>Gives up the descriptor, unless the file is held.</summary>
    public void CloseIfIdle()
    {
        lock (_gate)
        {
            if (Volatile.Read(ref _users) > 0)
            {
                return;
            }

            try
            {
                // The system may forget a failed write-back once no descriptor is open, and a later sync would succeed.
                if (_isUnsynced)
                {
                    _open?.Sync();
                }
            }
            catch (IOException exception)
            {
                _failedSync = exception;
            }

            Close();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Close();
        }

        _directory.Forget(this);
    }

    private void Close()
    {
        _open?.Dispose();
        (_open, _isUnsynced) = (null, false);
        _limit.Remove(this);
    }

    /// <summary>One use of the open file.</summary>
    internal readonly struct Held(DiskFile owner, IDataFile file) : IDisposable
    {
        public IDataFile File => file;

        public void Dispose() => Interlocked.Decrement(ref owner._users);
    }
}
