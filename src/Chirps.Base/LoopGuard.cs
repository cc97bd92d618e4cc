using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>Keeps a loop running as long as its owner.</summary>
internal static partial class LoopGuard
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(100);

    /// <summary>Runs a loop until it ends or is stopped. If it fails, logs the failure and runs it again after a pause.</summary>
    /// <param name="name">What the loop does, as the subject of a sentence.</param>
    /// <param name="loop">The loop. It must be able to start again after any failure.</param>
    /// <param name="log">Receives failures.</param>
    /// <param name="clock">Measures the pause.</param>
    /// <param name="stopping">Stops the loop.</param>
    public static async Task RunAsync(string name, Func<CancellationToken, Task> loop, ILogger log, TimeProvider clock, CancellationToken stopping)
    {
        Task? running = null;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                // On a full heap, the await itself can fail while the loop still runs.
                if (running is null or { IsCompleted: true })
                {
                    running = loop(stopping);
                }

                await running.ConfigureAwait(false);
                return;
            }
            catch (Exception exception)
            {
                await PauseAsync(name, exception, log, clock, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Runs a loop on this thread until it returns. If it fails, logs the failure and runs it again after a pause.</summary>
    public static void Run(string name, Action loop, ILogger log)
    {
        while (true)
        {
            try
            {
                loop();
                return;
            }
            catch (Exception exception)
            {
                Report(name, exception, log);
                Thread.Sleep(_pause);
            }
        }
    }

    /// <summary>Logs a failure, and returns the pause before the next attempt. Does neither once the loop is stopped. Works on a full heap.</summary>
    public static Task PauseAsync(string name, Exception exception, ILogger log, TimeProvider clock, CancellationToken stopping)
    {
        if (stopping.IsCancellationRequested)
        {
            return Task.CompletedTask;
        }

        Report(name, exception, log);
        try
        {
            return Task.Delay(_pause, clock, stopping);
        }
        catch (OutOfMemoryException)
        {
            Thread.Sleep(_pause);
            return Task.CompletedTask;
        }
    }

    private static void Report(string name, Exception exception, ILogger log)
    {
        try
        {
            LogFailed(log.Guarded(), name, exception);
        }
        catch (OutOfMemoryException)
        {
            // The loop matters more than the event.
        }
    }

    [LoggerMessage(2040, LogLevel.Error, "{Loop} failed; it continues after a short pause")]
    private static partial void LogFailed(ILogger logger, string loop, Exception exception);
}
