using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>
/// Checks files repeatedly: at an interval, and soon after their directories report a change. Files may be replaced one after the other, or
/// rewritten in place, so a check that finds a change is followed by another one a moment later.
/// </summary>
/// <remarks>Only one check runs at a time. Disposing waits for a running check.</remarks>
internal sealed class DebouncedWatch : IDisposable
{
    private readonly Lock _lock = new();
    private readonly TimeSpan _interval;
    private readonly TimeSpan _settleTime;
    private readonly Func<bool> _check;
    private readonly GuardedTimer _timer;
    private readonly DirectoryWatch _directories;
    private bool _soon;
    private bool _disposed;

    /// <summary>Starts watching.</summary>
    /// <param name="directories">The directories of the files.</param>
    /// <param name="interval">How often to check if no change is reported.</param>
    /// <param name="settleTime">How long after a change to check again.</param>
    /// <param name="check">Checks the files, and returns whether it found a change.</param>
    /// <param name="clock">The clock of the timer.</param>
    /// <param name="log">Receives the failures of a check.</param>
    public DebouncedWatch(IEnumerable<string> directories, TimeSpan interval, TimeSpan settleTime, Func<bool> check, TimeProvider clock, ILogger log)
    {
        _interval = interval;
        _settleTime = settleTime < interval ? settleTime : interval;
        _check = check;
        _timer = new GuardedTimer(Check, log, clock);
        _timer.Change(interval, Timeout.InfiniteTimeSpan);
        _directories = new DirectoryWatch(directories, CheckSoon);
    }

    public void Dispose()
    {
        _directories.Dispose();
        lock (_lock)
        {
            _disposed = true;
            _timer.Dispose();
        }
    }

    /// <summary>Schedules a check after a directory has reported a change. It runs once the files had time to settle, and further reports do not delay it.</summary>
    private void CheckSoon()
    {
        lock (_lock)
        {
            if (!_soon && !_disposed)
            {
                _soon = true;
                _timer.Change(_settleTime, Timeout.InfiniteTimeSpan);
            }
        }
    }

    private void Check()
    {
        lock (_lock)
        {
            if (!_disposed)
            {
                _soon = _check();
                _timer.Change(_soon ? _settleTime : _interval, Timeout.InfiniteTimeSpan);
            }
        }
    }
}
