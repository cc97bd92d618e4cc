using Chirps.Channels.Retries;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>Converts the application's <see cref="RetryOptions"/> to a rule.</summary>
internal static partial class RetryMapping
{
    /// <exception cref="ArgumentOutOfRangeException">An option is not valid.</exception>
    public static RetryRule ToRule(this RetryOptions options, ILogger log)
    {
        options.Check();
        return new RetryRule(options.FirstPause, options.LongestPause, options.Duration, options.AttemptsMax) { Choose = Choose, OutageExtension = options.OutageExtension };

        RetryChoice Choose(Exception failure)
        {
            try
            {
                var decision = options.Decide?.Invoke(failure) ?? RetryDecision.Default;
                return new RetryChoice(decision.IsDeadLetter, decision.Pause);
            }
            catch (Exception exception)
            {
                LogDecideFailed(log, exception);
                return default;
            }
        }
    }

    /// <exception cref="ArgumentOutOfRangeException">An option is not valid.</exception>
    public static void Check(this RetryOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.FirstPause, TimeSpan.Zero, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.LongestPause, options.FirstPause, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Duration, TimeSpan.Zero, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.AttemptsMax ?? 1, 1, nameof(options));
    }

    [LoggerMessage(2708, LogLevel.Error, "RetryOptions.Decide failed, so the message is retried as usual")]
    private static partial void LogDecideFailed(ILogger logger, Exception exception);
}
