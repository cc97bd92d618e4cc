using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Runs the periodic disk work of a node away from its ticker, and reports a data directory that is gone or does not answer.</summary>
/// <param name="lockFile">The file that the node keeps locked in the directory.</param>
/// <param name="work">Called about once a second, while the directory is in place.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The logger.</param>
internal sealed partial class DiskWatch(FileIdentity lockFile, Action work, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    private const long Idle = long.MinValue;

    private static readonly TimeSpan _workPause = TimeSpan.FromMilliseconds(900);
    private static readonly TimeSpan _probePause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    private readonly string _directory = Path.GetDirectoryName(lockFile.Path)!;
    private readonly ConcurrentQueue<string> _others = new();
    private Task _running = Task.CompletedTask;
    private long? _queuedAt;
    private long? _probedAt;
    private long _busySince = Idle;
    private volatile string? _probedOther;
    private volatile bool _isLost;
    private volatile bool _hangs;

    /// <summary>The problem; <see langword="null"/> if there is none. A node whose disk hangs stays ready, because all nodes may share that disk.</summary>
    public HealthCheck? Health => (_isLost, _hangs) switch
    {
        (true, _) => new("disk", false, $"{lockFile.Path} or its directory was deleted or replaced: stored data may be lost. Restart the process"),
        (_, true) => new("disk", true, $"the disk of {_probedOther ?? _directory} does not answer: nothing can be stored") { IsDegraded = true },
        _ => null,
    };

    /// <summary>Also probes a directory that may be on another disk, while it exists. Any thread.</summary>
    public void Add(string directory) => _others.Enqueue(directory);

    /// <summary>Never waits for the disk. Calls must not overlap.</summary>
    public void Tick()
    {
        var busySince = Volatile.Read(ref _busySince);
        var hangs = busySince != Idle && time.GetElapsedTime(busySince) > _timeout;
        if (hangs && !_hangs)
        {
            LogHangs(logger, _probedOther ?? _directory, _timeout.TotalSeconds);
        }

        _hangs = hangs;
        if (_running.IsCompleted && !_isLost && (_queuedAt is not { } queued || time.GetElapsedTime(queued) >= _workPause))
        {
            _queuedAt = time.GetTimestamp();
            _running = Task.Run(() => GuardedWork.TryRun(Run, logger));
        }
    }

    /// <summary>Waits for the running work. The ticker must have stopped.</summary>
    public ValueTask DisposeAsync() => new(_running);

    private void Run()
    {
        Volatile.Write(ref _busySince, time.GetTimestamp());
        try
        {
            if (lockFile.IsLost)
            {
                LogLost(logger, lockFile.Path);
                _isLost = true;
                return;
            }

            work();
            ProbeIfDue();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The disk has answered. The parts that store data report its errors.
        }
        finally
        {
            Volatile.Write(ref _busySince, Idle);
            _probedOther = null;
        }
    }

    /// <summary>A change waits for a frozen file system, and a sync for the device. The new time also keeps cleaners of old files away from the lock.</summary>
    private void ProbeIfDue()
    {
        _probedAt ??= time.GetTimestamp();
        if (time.GetElapsedTime(_probedAt.Value) >= _probePause)
        {
            _probedAt = time.GetTimestamp();
            File.SetLastWriteTimeUtc(lockFile.Path, time.GetUtcNow().UtcDateTime);
            DiskSync.PhysicalDirectory(_directory);
            ProbeOthers();
        }
    }

    private void ProbeOthers()
    {
        foreach (var directory in _others)
        {
            _probedOther = directory;
            if (Directory.Exists(directory))
            {
                Directory.SetLastWriteTimeUtc(directory, time.GetUtcNow().UtcDateTime);
                DiskSync.PhysicalDirectory(directory);
            }
        }
    }

    [LoggerMessage(2061, LogLevel.Error, "{Path} or its directory was deleted or replaced while the node runs. Stored data may be lost, and the node is not ready until it restarts")]
    private static partial void LogLost(ILogger logger, string path);

    [LoggerMessage(2063, LogLevel.Warning, "The disk of {Directory} has not answered for {Seconds} s. Everything that this node stores waits for it")]
    private static partial void LogHangs(ILogger logger, string directory, double seconds);
}
