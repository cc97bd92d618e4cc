using System.Diagnostics;
using System.Threading.Channels;
using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Comparison;

/// <summary>A worker or a server. Its answers are returned to the caller, and its other output goes to a log file.</summary>
internal sealed class LoggedProcess : IDisposable
{
    private static readonly TimeSpan _answerTimeout = TimeSpan.FromSeconds(90);

    private readonly Channel<string> _answers = Channel.CreateUnbounded<string>();
    private readonly Process _process;
    private readonly string _log;

    public LoggedProcess(string log, string program, params string[] arguments)
    {
        _log = log;
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.GetDirectoryName(log),
        };

        // ./chirps sets this for a faster start. All systems are measured with the defaults of the runtime.
        start.Environment.Remove("DOTNET_EnableWriteXorExecute");
        _process = Process.Start(start)!;
        new Thread(() => Read(_process.StandardError)) { IsBackground = true }.Start();
        new Thread(() =>
        {
            Read(_process.StandardOutput);
            _answers.Writer.TryComplete(new IOException($"The process has ended. Its log: {log}"));
        })
        { IsBackground = true }.Start();
    }

    public TimeSpan ProcessorTime
    {
        get
        {
            _process.Refresh();
            return _process.HasExited ? TimeSpan.Zero : _process.TotalProcessorTime;
        }
    }

    /// <summary>Sends a command, and returns its result.</summary>
    /// <exception cref="IOException">The command has failed, or the process has ended.</exception>
    public async Task<string> AskAsync(string command)
    {
        await _process.StandardInput.WriteLineAsync(command);
        return await NextAnswerAsync();
    }

    public async Task<Measurement> MeasureAsync(string command) => Measurement.Parse(await AskAsync(command));

    public async Task<string> NextAnswerAsync()
    {
        await _answers.Reader.WaitToReadAsync().AsTask().WaitAsync(_answerTimeout);
        var answer = await _answers.Reader.ReadAsync();
        return answer.StartsWith(WorkerProcess.Result, StringComparison.Ordinal) ? answer[WorkerProcess.Result.Length..] : throw new IOException(answer[WorkerProcess.Error.Length..]);
    }

    public void Freeze()
    {
        using var kill = Process.Start("kill", ["-STOP", $"{_process.Id}"]);
        kill.WaitForExit();
    }

    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }

    private void Read(StreamReader output)
    {
        while (output.ReadLine() is { } line)
        {
            if (line.StartsWith(WorkerProcess.Result, StringComparison.Ordinal) || line.StartsWith(WorkerProcess.Error, StringComparison.Ordinal))
            {
                _answers.Writer.TryWrite(line);
                continue;
            }

            lock (_answers)
            {
                File.AppendAllLines(_log, [line]);
            }
        }
    }
}
