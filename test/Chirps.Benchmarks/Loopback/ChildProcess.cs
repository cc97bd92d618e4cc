using System.Diagnostics;

namespace Chirps.Benchmarks.Loopback;

/// <summary>This program in a second process, which answers each line of input with one line of fields.</summary>
internal sealed class ChildProcess : IDisposable
{
    private const string Ready = "PEER ";

    private readonly Process _process;

    private ChildProcess(Process process, string[] fields)
    {
        _process = process;
        Fields = fields;
    }

    /// <summary>The fields with which the process reported that it was ready.</summary>
    public IReadOnlyList<string> Fields { get; }

    /// <summary>User and system time since the start.</summary>
    public TimeSpan ProcessorTime => _process.TotalProcessorTime;

    /// <summary>Starts the program with these arguments and waits until it is ready.</summary>
    public static Task<ChildProcess> StartAsync(params string[] arguments) => StartAsync([], arguments);

    /// <summary>Starts it through another program, which executes the command in its arguments.</summary>
    public static async Task<ChildProcess> StartAsync(IReadOnlyList<string> through, params string[] arguments)
    {
        // The caller may be another program that uses this library, such as a test run.
        var own = Path.GetFileNameWithoutExtension(Environment.ProcessPath!) == typeof(ChildProcess).Assembly.GetName().Name;
        return await StartProgramAsync([.. through, .. own ? [Environment.ProcessPath!] : new[] { "dotnet", typeof(ChildProcess).Assembly.Location }, .. arguments]);
    }

    /// <summary>Starts another build of the program, or another program.</summary>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="ready">The start of the line with which it reports that it is ready.</param>
    public static async Task<ChildProcess> StartProgramAsync(string[] command, string ready = Ready)
    {
        var start = new ProcessStartInfo(command[0], command[1..]) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true };
        var process = Process.Start(start)!;

        // A test run does not show the error output, so its first lines are kept.
        var errors = new List<string>();
        process.ErrorDataReceived += (_, error) =>
        {
            if (error.Data is { } line)
            {
                Console.Error.WriteLine(line);
                lock (errors)
                {
                    errors.AddRange(errors.Count < 10 ? [line] : []);
                }
            }
        };
        process.BeginErrorReadLine();
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.StartsWith(ready, StringComparison.Ordinal))
            {
                return new ChildProcess(process, line[ready.Length..].Split(' '));
            }
        }

        await process.WaitForExitAsync();
        lock (errors)
        {
            throw new InvalidOperationException($"The other process ended with code {process.ExitCode} before it was ready. {string.Join(' ', errors)}");
        }
    }

    /// <summary>Runs in the other process: reports that it is ready, then answers until its input ends.</summary>
    public static async Task ServeAsync(string fields, Func<string, Task<string>> answer)
    {
        Console.WriteLine(Ready + fields);
        for (var next = ReadAsync(); await next is { } line;)
        {
            var answering = answer(line);
            next = ReadAsync();

            // If the parent was interrupted, the answer may wait forever for another process that has ended.
            if (await Task.WhenAny((Task)answering, next) == next && await next is null)
            {
                return;
            }

            Console.WriteLine(await answering);
        }

        static Task<string?> ReadAsync()
            => Task.Factory.StartNew(Console.ReadLine, CancellationToken.None, TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously, TaskScheduler.Default);
    }

    /// <summary>Sends a line, and returns the fields of the answer.</summary>
    public async Task<string[]> AskAsync(string line = "")
    {
        await _process.StandardInput.WriteLineAsync(line);
        return (await _process.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("The other process has ended.")).Split(' ');
    }

    /// <summary>Sends a signal: <c>STOP</c>, <c>CONT</c>.</summary>
    public void Signal(string name)
    {
        using var kill = Process.Start("kill", [$"-{name}", _process.Id.ToString(System.Globalization.CultureInfo.InvariantCulture)]);
        kill.WaitForExit();
    }

    /// <summary>Kills the process with SIGKILL.</summary>
    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        try
        {
            _process.StandardInput.Close();
        }
        catch (IOException)
        {
            // It has ended, and did not read the last line.
        }

        if (!_process.WaitForExit(10_000))
        {
            _process.Kill();
        }

        _process.Dispose();
    }
}
