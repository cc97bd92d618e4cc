using System.Diagnostics;

namespace DemoTools;

/// <summary>A process of a demo. Its output goes to a file, and it is killed when this object is disposed.</summary>
/// <param name="name">The name in messages.</param>
/// <param name="logPath">The file for its output.</param>
/// <param name="program">The assembly to run if this process was started by <c>dotnet</c>; otherwise the program of this process is run.</param>
/// <param name="readyMark">The start of the line that reports that the process is ready. Fields follow as <c>name=value</c>.</param>
public sealed class DemoProcess(string name, string logPath, string program, string readyMark) : IDisposable
{
    private static readonly TimeSpan _startTimeout = TimeSpan.FromSeconds(60);

    private readonly Lock _writing = new();
    private Process? _process;
    private StreamWriter? _log;

    public string LogPath => logPath;

    public bool IsRunning => _process is { HasExited: false };

    /// <summary>Starts the process and waits until it reports that it is ready.</summary>
    /// <returns>The fields of the ready line.</returns>
    public async Task<IReadOnlyDictionary<string, string>> StartAsync(IEnumerable<string> arguments, CancellationToken cancellationToken)
    {
        var ready = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        _log ??= new StreamWriter(logPath, append: false) { AutoFlush = true };
        var process = new Process { StartInfo = StartInfo(arguments), EnableRaisingEvents = true };
        process.OutputDataReceived += (_, line) => Take(line.Data, ready);
        process.ErrorDataReceived += (_, line) => Take(line.Data, ready);
        process.Exited += (_, _) => ready.TrySetException(new DemoException($"{name} ended before it was ready; see {logPath}"));
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        _process?.Dispose();
        _process = process;
        return (await ready.Task.WaitAsync(_startTimeout, cancellationToken).ConfigureAwait(false))[readyMark.Length..]
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(field => field.Split('=', 2))
            .ToDictionary(pair => pair[0], pair => pair[1], StringComparer.Ordinal);
    }

    /// <summary>Kills the process with SIGKILL, without a graceful shutdown.</summary>
    public async Task KillAsync(CancellationToken cancellationToken)
    {
        _process!.Kill();
        await _process.WaitForExitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Freezes the process with SIGSTOP: its connections stay open, but it does not answer. Fails on systems without this signal.</summary>
    public async Task FreezeAsync()
    {
        using var signal = Process.Start("kill", ["-STOP", $"{_process!.Id}"]);
        await signal.WaitForExitAsync().ConfigureAwait(false);
    }

    public void Dispose()
    {
        if (IsRunning)
        {
            _process!.Kill();
            _process.WaitForExit();
        }

        _process?.Dispose();
        lock (_writing)
        {
            _log?.Dispose();
            _log = null;
        }
    }

    private ProcessStartInfo StartInfo(IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo(Environment.ProcessPath!)
        {
            // The child reads end-of-file when this process ends, even after a crash.
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.GetDirectoryName(logPath),
        };
        if (Path.GetFileNameWithoutExtension(Environment.ProcessPath!) == "dotnet")
        {
            start.ArgumentList.Add(program);
        }

        foreach (var argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        return start;
    }

    private void Take(string? line, TaskCompletionSource<string> ready)
    {
        if (line is null)
        {
            return;
        }

        lock (_writing)
        {
            _log?.WriteLine(line);
        }

        if (line.StartsWith(readyMark, StringComparison.Ordinal))
        {
            ready.TrySetResult(line);
        }
    }
}
