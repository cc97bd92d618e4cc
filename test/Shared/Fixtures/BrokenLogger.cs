using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Fakes;

/// <summary>Passes each event on, and then throws, like a logging provider with a full disk.</summary>
internal sealed class BrokenLogger(ILogger? inner = null) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => throw new ObjectDisposedException("the log");

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        inner?.Log(logLevel, eventId, state, exception, formatter);
        throw new IOException("No space left on device");
    }
}
