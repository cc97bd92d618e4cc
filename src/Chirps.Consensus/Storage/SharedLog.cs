using Chirps.Consensus.Raft;
using Microsoft.Win32.SafeHandles;

namespace Chirps.Consensus.Storage;

/// <summary>
/// The log of a node, shared by all its groups. Waiting requests are written together and become durable with a single sync, so a hundred groups can commit at the
/// cost of one.
/// </summary>
/// <remarks>
/// One thread writes; <see cref="Post"/> is thread-safe. Requests are stored in the order in which they were posted. A new file starts with the state of
/// every group, so that old files can be removed when snapshots cover their entries. At startup, the state is also written to the file that is continued, because the previous process may have
/// stopped before it did so. After a disk failure, no request is reported as stored.
/// </remarks>
internal sealed class SharedLog : IDisposable
{
    private readonly string _directory;
    private readonly int _segmentBytes;
    private readonly Action<IReadOnlyList<(ulong Group, PersistRequest Request)>> _stored;
    private readonly Action<Exception> _failed;
    private readonly Lock _gate = new();
    private readonly AutoResetEvent _wake = new(initialState: false);
    private readonly FieldWriter _writer = new();
    private readonly LogFiles _files;
    private readonly Thread _thread;
    private List<(ulong Group, PersistRequest Request)> _waiting = [];
    private SafeFileHandle _file;
    private long _length;
    private ulong _number;
    private int _segments;
    private ulong _blockingGroup;
    private volatile bool _stopping;

    /// <summary>Opens the log and reads the stored state.</summary>
    /// <param name="directory">The directory, which is created if it does not exist.</param>
    /// <param name="images">Receives the stored state of each group.</param>
    /// <param name="stored">Called on the log's thread with the requests that are now on disk.</param>
    /// <param name="failed">Called once if the disk fails.</param>
    /// <param name="segmentBytes">The size in bytes at which a new file is started.</param>
    /// <exception cref="InvalidDataException">Stored data is damaged.</exception>
    /// <exception cref="IOException">The disk failed, or another process has the log open.</exception>
    public SharedLog(
        string directory, SortedDictionary<ulong, GroupImage> images, Action<IReadOnlyList<(ulong Group, PersistRequest Request)>> stored,
        Action<Exception> failed, int segmentBytes = 64 * 1024 * 1024)
    {
        (_directory, _segmentBytes, _stored, _failed) = (directory, segmentBytes, stored, failed);
        DiskSync.MakeDirectory(directory);
        var segments = LogSegment.All(directory).ToList();
        if (segments.Count == 0)
        {
            segments.Add(LogSegment.At(directory, 1));
        }

        _file = segments[^1].Open(FileMode.OpenOrCreate);
        try
        {
            Recover(segments, images);
            _files = new LogFiles(segments, images);
            WriteStates();
        }
        catch
        {
            _file.Dispose();
            throw;
        }

        Count();
        _thread = new Thread(Run) { IsBackground = true, Name = "raft log" };
        _thread.Start();
    }

    /// <summary>The number of syncs.</summary>
    public long Syncs { get; private set; }

    /// <summary>The number of requests that had something to write.</summary>
    public long Requests { get; private set; }

    /// <summary>The current number of files.</summary>
    public int Segments => Volatile.Read(ref _segments);

    /// <summary>The group whose entries prevent the oldest file from being removed; 0 if there is none.</summary>
    public ulong BlockingGroup => Volatile.Read(ref _blockingGroup);

    /// <summary>The size of the incomplete write that was removed from the end of the newest file. The previous process or the machine stopped while writing it.</summary>
    public long TornBytes { get; private set; }

    /// <summary>Queues a request to be stored.</summary>
    public void Post(ulong group, PersistRequest request)
    {
        lock (_gate)
        {
            _waiting.Add((group, request));
        }

        _wake.Set();
    }

    /// <summary>Stores the queued requests and closes the log.</summary>
    public void Dispose()
    {
        _stopping = true;
        _wake.Set();
        _thread.Join();
        _file.Dispose();
        _wake.Dispose();
    }

    /// <summary>Reads the files and removes an incomplete write from the end. It was never reported as stored.</summary>
    private void Recover(List<LogSegment> segments, SortedDictionary<ulong, GroupImage> images)
    {
        var replay = new LogReplay(images);
        foreach (var segment in segments)
        {
            var isNewest = segment == segments[^1];
            var bytes = new byte[isNewest ? RandomAccess.GetLength(_file) : new FileInfo(segment.Path).Length];
            using (var opened = isNewest ? null : segment.Open(FileMode.Open))
            {
                Fill(opened ?? _file, bytes);
            }

            _length = replay.Read(segment, bytes, isNewest);
            TornBytes = bytes.Length - _length;
        }

        _number = replay.Next;
        RandomAccess.SetLength(_file, _length);
    }

    private static void Fill(SafeFileHandle file, byte[] bytes)
    {
        for (var position = 0; position < bytes.Length;)
        {
            var read = RandomAccess.Read(file, bytes.AsSpan(position), position);
            position += read > 0 ? read : throw new EndOfStreamException("A log file became shorter while it was read.");
        }
    }

    private void Run()
    {
        try
        {
            while (true)
            {
                List<(ulong Group, PersistRequest Request)> batch;
                lock (_gate)
                {
                    (batch, _waiting) = (_waiting, []);
                }

                if (batch.Count > 0)
                {
                    Store(batch);
                }
                else if (_stopping)
                {
                    return;
                }
                else
                {
                    _wake.WaitOne();
                }
            }
        }
        catch (Exception exception)
        {
            _failed(exception);
        }
    }

    private void Store(List<(ulong Group, PersistRequest Request)> batch)
    {
        _writer.Clear();
        LogBatches.Begin(_writer, _number);
        var coversOld = false;
        foreach (var (group, request) in batch)
        {
            LogRecords.Write(_writer, group, request);
            coversOld |= request.Snapshot is not null || request.HasAllEntries;
            Requests += request.IsEmpty ? 0 : 1;
            _files.RecordWrite(group, request);
        }

        if (LogBatches.TrySeal(_writer))
        {
            Write();
        }

        _stored(batch);
        if (_length >= _segmentBytes)
        {
            Roll();
            RemoveOld();
        }
        else if (coversOld)
        {
            RemoveOld();
        }
    }

    private void Write()
    {
        RandomAccess.Write(_file, _writer.Written.Span, _length);
        DiskSync.FileOrTruncate(_file, _length);
        Syncs++;
        _length += _writer.Length;
        _number++;
    }

    private void Roll()
    {
        _file.Dispose();
        _files.Begin(LogSegment.At(_directory, _files.Newest.Number + 1));
        _file = _files.Newest.Open(FileMode.CreateNew);
        _length = 0;
        WriteStates();
    }

    /// <summary>
    /// Writes the state of every group to the newest file, and syncs it. The sync also covers what was read from the
    /// file, which may only have been in the cache of the operating system.
    /// </summary>
    private void WriteStates()
    {
        _writer.Clear();
        LogBatches.Begin(_writer, _number);
        _files.WriteStates(_writer);
        if (LogBatches.TrySeal(_writer))
        {
            Write();
        }
        else
        {
            DiskSync.File(_file);
        }

        DiskSync.Directory(_directory);
    }

    /// <summary>Removes the oldest files that are covered by stored snapshots. Each removal is on stable storage before the next one, because a gap between files would look like damage.</summary>
    private void RemoveOld()
    {
        while (_files.TryTakeCovered(out var segment))
        {
            File.Delete(segment.Path);
            DiskSync.Directory(_directory);
        }

        Count();
    }

    private void Count()
    {
        Volatile.Write(ref _segments, _files.Count);
        Volatile.Write(ref _blockingGroup, _files.BlockingGroup);
    }
}
