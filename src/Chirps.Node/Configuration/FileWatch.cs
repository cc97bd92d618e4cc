using System.ComponentModel;
using Chirps.Node.Credentials;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Node;

/// <summary>Checks files repeatedly: at an interval, and soon after the system reports a change.</summary>
/// <remarks>Only one check runs at a time. Disposing waits for a running check.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class FileWatch : IDisposable
{
    private readonly DebouncedWatch _watch;

    /// <summary>Starts watching.</summary>
    /// <param name="files">The files.</param>
    /// <param name="interval">How often to check if no change is reported.</param>
    /// <param name="settleTime">How long after a change to check again.</param>
    /// <param name="look">Checks the files, and returns whether it found a change. It must report its own failures: after an exception, it is only called again.</param>
    /// <param name="clock">The clock of the timer.</param>
    public FileWatch(IEnumerable<string> files, TimeSpan interval, TimeSpan settleTime, Func<bool> look, TimeProvider clock)
        => _watch = new DebouncedWatch(files.Select(file => Path.GetDirectoryName(Path.GetFullPath(file))!).Distinct(), interval, settleTime, look, clock, NullLogger.Instance);

    /// <inheritdoc />
    public void Dispose() => _watch.Dispose();
}
