using System.Diagnostics;
using Chirps.Silo.Commands;
using Chirps.Tests.Node;

namespace Chirps.Tests.Silo;

/// <summary>Runs the program as a separate process, for tests of signals, exit codes and the working directory.</summary>
internal sealed class ProgramProcess : IDisposable
{
    private readonly Process _process;
    private readonly List<string> _lines = [];
    private readonly TaskCompletionSource<string> _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ProgramProcess(string directory, IReadOnlyDictionary<string, string?>? environment, params string[] arguments)
        : this(typeof(CommandTree).Assembly.Location, directory, environment, arguments)
    {
    }

    /// <param name="program">The program's assembly, possibly of another version.</param>
    /// <param name="directory">Its working directory.</param>
    /// <param name="environment">Variables to set.</param>
    /// <param name="arguments">Its arguments.</param>
    public ProgramProcess(string program, string directory, IReadOnlyDictionary<string, string?>? environment, IReadOnlyList<string> arguments)
    {
        // In the background of a shell, tests may ignore SIGINT and SIGHUP, and their children would inherit that.
        string[] launcher = OperatingSystem.IsLinux() ? ["env", "--default-signal=INT,HUP"] : [];
        string[] command = [.. launcher, Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet", program, .. arguments];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = directory,
        };
        foreach (var (name, value) in environment ?? new Dictionary<string, string?>())
        {
            start.Environment[name] = value;
        }

        _process = new Process { StartInfo = start, EnableRaisingEvents = true };
        _process.OutputDataReceived += (_, line) => Take(line.Data);
        _process.ErrorDataReceived += (_, line) => Take(line.Data);
        _process.Exited += (_, _) => _ready.TrySetException(new InvalidOperationException($"It ended before it was ready:\n{Printed}"));
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>All output so far.</summary>
    public string Printed
    {
        get
        {
            lock (_lines)
            {
                return string.Join('\n', _lines);
            }
        }
    }

    /// <summary>Waits until a node reports that it is up.</summary>
    /// <returns>The fields of that line: <c>node</c>, <c>mesh</c>, <c>http</c>.</returns>
    public async Task<IReadOnlyDictionary<string, string>> ReadyAsync()
        => (await _ready.Task.WaitAsync(MeshFixture.WaitTimeout))[RunCommand.ReadyMark.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(field => field.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1], StringComparer.Ordinal);

    /// <summary>Sends a signal: <c>TERM</c>, <c>INT</c>, <c>STOP</c>.</summary>
    public async Task SignalAsync(string signal)
    {
        using var kill = Process.Start("kill", [$"-{signal}", $"{_process.Id}"]);
        await kill.WaitForExitAsync();
    }

    /// <summary>Waits for the process to exit.</summary>
    public async Task<int> ExitCodeAsync(TimeSpan? timeout = null)
    {
        await _process.WaitForExitAsync().WaitAsync(timeout ?? MeshFixture.WaitTimeout);
        return _process.ExitCode;
    }

    /// <summary>Kills the process at once.</summary>
    public void Kill() => _process.Kill();

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
            _process.WaitForExit(MeshFixture.WaitTimeout); // does not wait for the end of its output, which a child process may keep open
        }

        _process.Dispose();
    }

    private void Take(string? line)
    {
        if (line is null)
        {
            return;
        }

        lock (_lines)
        {
            _lines.Add(line);
        }

        if (line.StartsWith(RunCommand.ReadyMark, StringComparison.Ordinal))
        {
            _ready.TrySetResult(line);
        }
    }
}
