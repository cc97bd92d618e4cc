using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Threading.Channels;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Runs a program for events, one run at a time. Each run gets all events since the previous one on its standard input, one JSON object per line.</summary>
internal sealed class EventScript : IAsyncDisposable
{
    /// <summary>The environment variable that tells the program the number of events.</summary>
    public const string CountVariable = "CHIRPS_EVENTS";

    private const int EventsMax = 4_096;

    /// <summary>Events within this time share a run: the members behind a partition are detected one by one.</summary>
    private static readonly TimeSpan _burst = TimeSpan.FromMilliseconds(200);

    private readonly string _program;
    private readonly string _path;
    private readonly TextWriter _error;
    private readonly Channel<string> _events = Channel.CreateBounded<string>(EventsMax);
    private readonly Task _running;

    /// <param name="program">The program, started without a shell and without arguments.</param>
    /// <param name="error">Receives error messages.</param>
    /// <exception cref="CommandException">There is no such program.</exception>
    public EventScript(string program, TextWriter error)
    {
        (_program, _path, _error) = (program, ProgramPath.Find(program, error), error);
        if (!ProgramPath.CanRun(_path))
        {
            error.Warn($"--exec: {program} does not exist or is not executable. It misses all changes until that is corrected");
        }

        _running = RunAsync();
    }

    /// <summary>Adds an event. Waits while the queue is full, so that no event is lost.</summary>
    public ValueTask AddAsync(string json, CancellationToken cancellationToken) => _events.Writer.WriteAsync(json, cancellationToken);

    /// <summary>Runs the program for the remaining events, and waits for it.</summary>
    public async ValueTask DisposeAsync()
    {
        _events.Writer.Complete();
        await _running;
    }

    private async Task RunAsync()
    {
        while (await _events.Reader.WaitToReadAsync())
        {
            await _events.Reader.Completion.WaitAsync(_burst).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var batch = new List<string>();
            while (_events.Reader.TryRead(out var json))
            {
                batch.Add(json);
            }

            try
            {
                await RunAsync(batch);
            }
            catch (Exception exception) when (exception is Win32Exception or IOException or InvalidOperationException)
            {
                var problem = exception is Win32Exception start ? ProgramPath.ExplainFailure(_path, start.NativeErrorCode) : exception.Message;
                await _error.WriteLineAsync($"chirps: --exec: {_program}: {problem}");
            }
        }
    }

    private async Task RunAsync(List<string> batch)
    {
        var start = new ProcessStartInfo(Path.GetFullPath(_path)) { RedirectStandardInput = true, UseShellExecute = false };
        start.Environment[CountVariable] = batch.Count.ToString(CultureInfo.InvariantCulture);
        using var process = Process.Start(start)!;
        try
        {
            foreach (var json in batch)
            {
                await process.StandardInput.WriteLineAsync(json);
            }

            process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The program does not have to read all events.
        }

        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            await _error.WriteLineAsync($"chirps: --exec: {_program} exited with code {process.ExitCode}");
        }
    }
}
