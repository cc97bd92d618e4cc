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
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await loop(stopping).ConfigureAwait(false);
                return;
            }
            catch (Exception exception) when (!stopping.IsCancellationRequested)
            {
                LogFailed(log.Guarded(), name, exception);
                await Task.Delay(_pause, clock, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch
            {
                // It was stopped.
                return;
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
                LogFailed(log.Guarded(), name, exception);
                Thread.Sleep(_pause);
            }
        }
    }

    [LoggerMessage(2040, LogLevel.Error, "{Loop} failed; it continues after a short pause")]
    private static partial void LogFailed(ILogger logger, string loop, Exception exception);
}
