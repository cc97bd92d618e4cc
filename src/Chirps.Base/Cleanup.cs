using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>Stops the parts of an object in order, even if one of them fails: a part that stays open could block the port or the files of the next start.</summary>
internal static partial class Cleanup
{
    /// <summary>Runs all steps. A failure is logged.</summary>
    public static async ValueTask RunAsync(ILogger log, params Func<ValueTask>[] steps)
    {
        foreach (var step in steps)
        {
            try
            {
                await step().ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                LogFailed(log.Guarded(), exception);
            }
        }
    }

    /// <summary>Runs all steps. A failure is logged.</summary>
    public static void Run(ILogger log, params Action[] steps)
    {
        foreach (var step in steps)
        {
            try
            {
                step();
            }
            catch (Exception exception)
            {
                LogFailed(log.Guarded(), exception);
            }
        }
    }

    [LoggerMessage(2041, LogLevel.Error, "Stopping a part of the node failed; the other parts are still stopped")]
    private static partial void LogFailed(ILogger logger, Exception exception);
}
