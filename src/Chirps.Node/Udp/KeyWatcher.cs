using Chirps.Engine.Carrier;
using Chirps.Node.Credentials;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Udp;

/// <summary>Applies the keys of a file whenever it changes. An invalid file changes nothing.</summary>
/// <remarks>
/// Checks every <see cref="UdpOptions.KeyReloadInterval"/>, and soon after the directory reports a change. Keys are applied only after two
/// checks, a moment apart, have found the same: the file may be rewritten in place. Disposing waits for a running check.
/// </remarks>
internal sealed partial class KeyWatcher : IDisposable
{
    private static readonly TimeSpan _settleTime = TimeSpan.FromMilliseconds(100);

    private readonly string _path;
    private readonly Action<PacketKeyRing> _replace;
    private readonly UdpMetrics _metrics;
    private readonly ILogger _logger;
    private readonly DebouncedWatch _watch;
    private readonly Lock _gate = new();
    private string _inForce; // the keys in use, as the text of a file
    private string _seen; // what the last check found: such a text, or the problem
    private string? _problem;

    /// <param name="path">The file.</param>
    /// <param name="inForce">The keys that were last read from it.</param>
    /// <param name="interval">How often to check.</param>
    /// <param name="replace">Applies other keys.</param>
    /// <param name="metrics">Counts changes.</param>
    /// <param name="clock">The clock of the timer.</param>
    /// <param name="logger">Receives changes and failures.</param>
    public KeyWatcher(string path, KeyFile inForce, TimeSpan interval, Action<PacketKeyRing> replace, UdpMetrics metrics, TimeProvider clock, ILogger logger)
    {
        _path = path;
        _replace = replace;
        _metrics = metrics;
        _logger = logger;
        _inForce = _seen = inForce.ToText();
        _metrics.KeyInUse(inForce.Current);
        _watch = new DebouncedWatch([Path.GetDirectoryName(Path.GetFullPath(path))!], interval, _settleTime, Check, clock, _logger);
    }

    public void Dispose() => _watch.Dispose();

    /// <summary>Changes the file, and applies the keys at once.</summary>
    public KeyFile Change(Func<KeyFile, KeyFile> change)
    {
        lock (_gate)
        {
            var before = KeyFile.Load(_path);
            var after = change(before);
            var text = after.ToText();
            if (text != before.ToText())
            {
                after.Save(_path);
            }

            _seen = text;
            Apply(after, text);
            return after;
        }
    }

    private bool Check()
    {
        lock (_gate)
        {
            return CheckOnce();
        }
    }

    private bool CheckOnce()
    {
        try
        {
            var file = KeyFile.Load(_path);
            var text = file.ToText();
            var isNew = text != _seen;
            _seen = text;
            if (!isNew)
            {
                Apply(file, text);
            }

            return isNew;
        }
        catch (Exception exception)
        {
            // No content of the file may end the process, and an exception on a timer would.
            return Failed(exception.Message);
        }
    }

    private void Apply(KeyFile file, string text)
    {
        _problem = null;
        if (text == _inForce)
        {
            return;
        }

        _inForce = text;
        _replace(file.ToRing());
        _metrics.KeysReloaded(succeeded: true);
        _metrics.KeyInUse(file.Current);
        LogReplaced(file.Current, string.Join(", ", file.Keys.Select(key => key.Key.Id)));
    }

    /// <summary>Reports each problem once, after a second check has confirmed it: the file may just be being replaced.</summary>
    private bool Failed(string problem)
    {
        var isNew = _seen != problem;
        _seen = problem;
        if (!isNew && _problem != problem)
        {
            _problem = problem;
            _metrics.KeysReloaded(succeeded: false);
            LogNotReplaced(problem);
        }

        return isNew;
    }

    [LoggerMessage(2410, LogLevel.Information, "New membership keys are in use: sending with key {Key}, accepting {Keys}")]
    private partial void LogReplaced(byte key, string keys);

    [LoggerMessage(2411, LogLevel.Warning, "Cannot use the new membership keys, and the node keeps the old ones: {Problem}")]
    private partial void LogNotReplaced(string problem);
}
