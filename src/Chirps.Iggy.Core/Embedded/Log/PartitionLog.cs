using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The log of one partition on disk. Messages are appended in order, read by offset or time, and confirmed according to the durability setting.</summary>
/// <remarks>
/// Thread-safe. The <see cref="LogCommitter"/> schedules all writes of a log, one after the other. Reads run concurrently on the
/// calling thread, on an immutable view.
/// </remarks>
internal sealed partial class PartitionLog : IAsyncDisposable
{
    private const int GroupBytesMax = 16 * 1024 * 1024;

    // The writer waits for more appends if the last commit had at least GatherMin, for at most this fraction (1/2) of the commit's duration.
    private const int GatherMin = 4;
    private const int GatherShare = 2;

    private readonly DiskDirectory _directory;
    private readonly LogCommitter _committer;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Lock _gate = new();
    private readonly RecentMessages _recent;

    // Guarded by _gate.
    private readonly Queue<AppendRequest> _pending = new();
    private readonly Queue<Action> _jobs = new();
    private volatile int _waiting; // the length of _pending, read without the gate by WaitForMoreAppends

    // Whether a thread runs the log or is about to. Set by the code that schedules the log, so that there is never a second writer.
    private bool _isScheduled;

    private bool _isClosed;

    private volatile LogView _view;
    private int _lastGroup;
    private TimeSpan _lastCommit;

    private PartitionLog(DiskDirectory directory, LogSettings settings, LogCommitter committer, TimeProvider time, ILogger log, LogRecovery recovered)
    {
        _directory = directory;
        Settings = settings;
        _committer = committer;
        _time = time;
        _log = log.Guarded();
        _recent = new RecentMessages(settings.DeduplicationWindow);
        Gaps = recovered.Gaps;
        TornBytes = recovered.TornBytes;
        _active = recovered.Segments[^1];
        _view = new LogView([.. recovered.Segments], _active.Summary, recovered.Segments.SkipLast(1).Sum(segment => segment.Summary.EndPosition));

        // The recovered data may be only in the memory of the operating system: the first sync covers it.
        _durable = new SegmentSummary(_active.BaseOffset, 0, 0);
        _lastTimestamp = recovered.Segments.Max(segment => segment.Summary.LastTimestamp);
    }

    /// <summary>The settings. The limits of retention may be replaced at any time and apply from the next <see cref="TrimAsync"/> on.</summary>
    public LogSettings Settings { get; set; }

    /// <summary>The offsets of confirmed messages that were damaged when the log was opened.</summary>
    public IReadOnlyList<(ulong Offset, ulong NextOffset)> Gaps { get; }

    /// <summary>Number of unreadable bytes that were truncated when the log was opened.</summary>
    public long TornBytes { get; }

    /// <summary>Offset of the oldest message; in an empty log, of the next one.</summary>
    public ulong StartOffset => _view.StartOffset;

    /// <summary>Offset of the next message, one above the newest readable one.</summary>
    public ulong NextOffset => _view.NextOffset;

    /// <summary>Size on disk in bytes, including frame headers.</summary>
    public long SizeBytes => _view.SizeBytes;

    public int SegmentCount => _view.Segments.Length;

    /// <summary>Opens a log, creating it if necessary.</summary>
    /// <exception cref="IOException">The directory cannot be read or written.</exception>
    public static PartitionLog Open(DiskDirectory directory, LogSettings settings, LogCommitter committer, TimeProvider time, ILogger log)
    {
        var recovery = LogRecovery.Open(directory, settings);
        var opened = new PartitionLog(directory, settings, committer, time, log, recovery);
        if (recovery.LacksEnd)
        {
            LogEndMissing(log, directory.FullPath, opened.NextOffset);
        }

        if (opened.TornBytes > 0)
        {
            LogTorn(log, opened.TornBytes, directory.FullPath, opened.NextOffset);
        }

        foreach (var (offset, nextOffset) in opened.Gaps)
        {
            opened.ReportDamage(offset, nextOffset);
        }

        opened.LoadRecentIds();
        return opened;
    }

    /// <summary>Appends messages atomically: after a crash, all of them are there or none.</summary>
    /// <remarks>Appends are stored in the order of the calls. Pending messages stay in the memory of the callers, who must limit it.</remarks>
    /// <param name="messages">Consecutive messages in stored form. They are changed in place and belong to the log until the task completes.</param>
    /// <param name="count">The number of messages, at least one.</param>
    /// <param name="mayRunHere">Whether the calling thread may write and sync if nothing else is pending, which saves two thread switches.</param>
    /// <param name="stored">Called after the messages are stored, in log order and before any later write. Not called if the append fails.</param>
    /// <returns>The result, once the messages are as durable as <see cref="LogSettings.Durability"/> requires.</returns>
    /// <exception cref="ArgumentException">The bytes do not contain that number of messages. Nothing was stored.</exception>
    /// <exception cref="DiskFullException">Nothing was stored.</exception>
    /// <exception cref="LogFailedException">The append could not be confirmed. It is unknown whether the messages are stored.</exception>
    /// <exception cref="ObjectDisposedException">The log is closed. Nothing was stored.</exception>
    public Task<AppendResult> AppendAsync(Memory<byte> messages, int count, bool mayRunHere = false, Action? stored = null)
    {
        Check(messages.Span, count);
        var request = new AppendRequest(messages, count) { Stored = stored };
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            _pending.Enqueue(request);
            _waiting = _pending.Count;

            // A log has one writer. The calling thread may take that role only if no committer thread has the log or is about to take it. From here
            // on, no other thread schedules the log.
            mayRunHere = mayRunHere && !_isScheduled && _committer.TryBorrow();
            request.RunsInline = mayRunHere;
            if (mayRunHere)
            {
                _isScheduled = true;
            }
            else
            {
                Schedule();
            }
        }

        if (mayRunHere)
        {
            _committer.RunBorrowed(this);
        }

        return request.Completion.Task;
    }

    /// <summary>Syncs everything confirmed before the call to stable storage.</summary>
    public Task SyncAsync() => RunBetweenCommits(() =>
    {
        SyncActive();
        return true;
    });

    /// <summary>Finishes the accepted appends, syncs everything to stable storage, and closes the files.</summary>
    public async ValueTask DisposeAsync()
    {
        Task closing;
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            // The job is queued before the flag is set, both under the gate: Close commits everything accepted before, and nothing is accepted afterwards.
            closing = Enqueue(() =>
            {
                Close();
                return true;
            });
            _isClosed = true;
        }

        await closing.ConfigureAwait(false);
    }

    /// <summary>As <see cref="DisposeAsync"/>, but ignores a failure of the disk. The next open then determines the end of the log.</summary>
    public async Task CloseAsync()
    {
        try
        {
            await DisposeAsync().ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A failed sync was logged.
        }
    }

    /// <summary>Runs the pending work once. Called by the committer.</summary>
    /// <param name="buffer">A write buffer. It belongs to the caller again when this returns.</param>
    /// <returns>Whether more work is pending, so that the log must run again.</returns>
    internal bool RunOnce(byte[] buffer)
    {
        _buffer = buffer;
        WaitForMoreAppends();
        List<AppendRequest> group;
        Action[] jobs;
        lock (_gate)
        {
            group = TakeGroup();
            jobs = [.. _jobs];
            _jobs.Clear();
        }

        // Appends run before jobs: a caller who closes the log after an append expects it to be stored. Close itself commits what did not fit into this group.
        if (group.Count > 0)
        {
            var start = Stopwatch.GetTimestamp();
            CommitGuarded(group);
            (_lastGroup, _lastCommit) = (group.Count, Stopwatch.GetElapsedTime(start));
        }

        foreach (var job in jobs)
        {
            job();
        }

        // Decided under the gate: a concurrent append is either seen here, or finds the log unscheduled and schedules it.
        lock (_gate)
        {
            _isScheduled = _pending.Count > 0 || _jobs.Count > 0;
            return _isScheduled;
        }
    }

    /// <summary>
    /// Waits briefly for more appends. Publishers that were just answered are about to send again. If there were several, waiting
    /// for a fraction of the time that a sync takes is cheaper than a sync for the first of them alone.
    /// </summary>
    private void WaitForMoreAppends()
    {
        if (_lastGroup < GatherMin || Settings.Durability != Durability.Fsync)
        {
            return;
        }

        var start = Stopwatch.GetTimestamp();
        var timeout = _lastCommit / GatherShare;
        while (_waiting < _lastGroup && Stopwatch.GetElapsedTime(start) < timeout && Thread.Yield())
        {
        }
    }

    private static void Check(ReadOnlySpan<byte> messages, int count)
    {
        var rest = messages;
        for (var index = 0; index < count; index++)
        {
            if (!StoredMessage.TrySize(rest, out var size) || size > rest.Length)
            {
                throw new ArgumentException("The bytes do not contain that number of messages.", nameof(messages));
            }

            rest = rest[size..];
        }

        if (count < 1 || !rest.IsEmpty)
        {
            throw new ArgumentException("The bytes do not contain that number of messages.", nameof(count));
        }
    }

    /// <summary>Runs a function between commits and returns its result.</summary>
    private Task<T> RunBetweenCommits<T>(Func<T> job)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            return Enqueue(job);
        }
    }

    private Task<T> Enqueue<T>(Func<T> job)
    {
        var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _jobs.Enqueue(() =>
        {
            try
            {
                completion.SetResult(job());
            }
            catch (Exception exception)
            {
                completion.SetException(exception);
            }
        });
        Schedule();
        return completion.Task;
    }

    private void Schedule()
    {
        if (!_isScheduled)
        {
            _isScheduled = true;
            _committer.Post(this);
        }
    }

    private List<AppendRequest> TakeGroup()
    {
        var group = new List<AppendRequest>(_pending.Count);
        var bytes = 0L;
        while (_pending.TryPeek(out var next) && (group.Count == 0 || bytes + next.Bytes <= GroupBytesMax))
        {
            group.Add(_pending.Dequeue());
            bytes += next.Bytes;
        }

        _waiting = _pending.Count;
        return group;
    }
}
