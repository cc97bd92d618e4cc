using Chirps.Consensus.Raft;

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
    private const int DescriptorRetryMilliseconds = 50;
    private const int DescriptorRetriesMax = 200;

    private readonly string _directory;
    private readonly int _segmentBytes;
    private readonly Action<IReadOnlyList<(ulong Group, PersistRequest Request)>> _stored;
    private readonly Action<Exception> _failed;
    private readonly Lock _gate = new();
    private readonly AutoResetEvent _wake = new(initialState: false);
    private readonly FieldWriter _writer = new();
    private readonly LogFiles _files;
    private readonly IDataFile _mark;
    private readonly Thread _thread;
    private List<(ulong Group, PersistRequest Request)> _waiting = [];
    private IDataFile _file;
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
        var log = new StoredLog(directory, images);
        if (log.Damage is { } damage)
        {
            throw damage.ToException();
        }

        (_length, _number, TornBytes) = (log.Length, log.NextBatch, log.TornBytes);
        _files = new LogFiles(log.Segments.Count > 0 ? log.Segments : [LogSegment.At(directory, 1)], images);
        DiskSync.MakeDirectory(directory);
        _file = _files.Newest.Open(FileMode.OpenOrCreate);
        try
        {
            _mark = FileSystem.Open(LogMark.PathIn(directory), FileMode.OpenOrCreate);
            Continue();
            Count();
            _thread = new Thread(Run) { IsBackground = true, Name = "chirps-raft-log" };
            _thread.Start();
        }
        catch
        {
            _mark?.Dispose();
            _file.Dispose();
            throw;
        }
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
    public long TornBytes { get; }

    /// <summary>Creates a log with the terms, votes and snapshots of some groups, and closes it. An existing log keeps its content.</summary>
    public static void Create(string directory, SortedDictionary<ulong, GroupImage> images)
        => new SharedLog(directory, images, static _ => { }, static _ => { }).Dispose(); // only the mark is written after the constructor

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
        _mark.Dispose();
        _wake.Dispose();
    }

    /// <summary>Removes an incomplete write from the end, and syncs what was read, which may only have been in the cache of the operating system.</summary>
    private void Continue()
    {
        _file.Truncate(_length);
        _file.Sync();
        DiskSync.Name(_directory);
        WriteStates();
        _mark.Truncate(LogMark.Bytes);
        _mark.Sync();
    }

    private void Mark(bool isClosed = false) => new LogMark(_files.Oldest.Number, _number, isClosed).WriteTo(_mark);

    private void Run()
    {
        try
        {
            while (true)
            {
                var isStopping = _stopping; // read first, so that the batch has all that was posted before the stop
                List<(ulong Group, PersistRequest Request)> batch;
                lock (_gate)
                {
                    (batch, _waiting) = (_waiting, []);
                }

                if (batch.Count > 0)
                {
                    Store(batch);
                }
                else if (isStopping)
                {
                    Mark(isClosed: true);
                    _mark.Sync();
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
            Mark();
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
        _file.Write(_writer.Written.Span, _length);
        _file.SyncOrTruncate(_length);
        Syncs++;
        _length += _writer.Length;
        _number++;
    }

    private void Roll()
    {
        _file.Dispose();
        _files.Begin(LogSegment.At(_directory, _files.Newest.Number + 1));
        WithDescriptor(() => _file = _files.Newest.Open(FileMode.CreateNew));
        _length = 0;
        WriteStates();
    }

    /// <summary>Writes the state of every group to the newest file, and syncs the file and its name.</summary>
    private void WriteStates()
    {
        _writer.Clear();
        LogBatches.Begin(_writer, _number);
        _files.WriteStates(_writer);
        if (LogBatches.TrySeal(_writer))
        {
            Write();
        }

        WithDescriptor(() => DiskSync.Directory(_directory));
        Mark();
    }

    /// <summary>Removes the oldest files that are covered by stored snapshots. Each removal is on stable storage before the next one, because a gap between files would look like damage.</summary>
    private void RemoveOld()
    {
        while (_files.TryTakeCovered(out var segment))
        {
            Mark();
            _mark.Sync();
            FileSystem.Delete(segment.Path);
            WithDescriptor(() => DiskSync.Directory(_directory));
        }

        Count();
    }

    /// <summary>Runs an operation that opens a file, and repeats it during a brief lack of descriptors.</summary>
    private void WithDescriptor(Action operation)
    {
        for (var retries = 0; ; retries++)
        {
            try
            {
                operation();
                return;
            }
            catch (IOException exception) when (Shortage.IsOfDescriptors(exception) && retries < DescriptorRetriesMax && !_stopping)
            {
                Thread.Sleep(DescriptorRetryMilliseconds);
            }
        }
    }

    private void Count()
    {
        Volatile.Write(ref _segments, _files.Count);
        Volatile.Write(ref _blockingGroup, _files.BlockingGroup);
    }
}
