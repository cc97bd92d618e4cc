using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>
/// Loggers that never throw. A logging provider is the user's code, and can fail, for example with a full disk. The loops of a node log while they handle errors, and would end.
/// </summary>
/// <remarks>They also replace control characters, see <see cref="PrintableLog"/>, and limit how long a thread of Chirps waits for the logger, see <see cref="LogQueue"/>.</remarks>
internal static class GuardedLogging
{
    /// <summary>Returns a logger that ignores the failures of this one.</summary>
    /// <param name="logger">The logger.</param>
    /// <param name="factory">Its factory, whose loggers share one queue.</param>
    public static ILogger Guarded(this ILogger logger, ILoggerFactory? factory = null) => logger as GuardedLogger ?? new GuardedLogger(logger, (object?)factory ?? logger);

    /// <summary>Returns a factory whose loggers ignore the failures of providers. It does not own this factory.</summary>
    public static ILoggerFactory Guarded(this ILoggerFactory loggers) => loggers as GuardedFactory ?? new GuardedFactory(loggers);

    private sealed class GuardedFactory(ILoggerFactory inner) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => inner.CreateLogger(categoryName).Guarded(inner);

        public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

        public void Dispose()
        {
        }
    }

    private sealed class GuardedLogger(ILogger inner, object owner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel)
        {
            try
            {
                return inner.IsEnabled(logLevel);
            }
            catch (Exception)
            {
                // Other providers may want the event.
                return true;
            }
        }

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            try
            {
                if (LogQueue.IsNeeded)
                {
                    Queue(logLevel, eventId, state, exception, formatter);
                }
                else
                {
                    inner.LogPrintable(logLevel, eventId, state, exception?.Readable(), formatter);
                }
            }
            catch (Exception)
            {
                // The other providers have the event, and there is no other place to report the failure.
            }
        }

        private void Queue<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
            => LogQueue.Of(owner).Add(() => Log(logLevel, eventId, state, exception, formatter), this);
    }
}
