using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>A logger that keeps warnings and errors in memory.</summary>
internal sealed class WarningLog : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<(int Event, string Text)> _entries = new();

    /// <summary>The lowest level that is kept.</summary>
    public LogLevel Level { get; set; } = LogLevel.Warning;

    public IReadOnlyList<string> Texts => [.. _entries.Select(entry => entry.Text)];

    /// <summary>Returns how often an event was logged.</summary>
    public int Count(int number) => _entries.Count(entry => entry.Event == number);

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull
        => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= Level;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel))
        {
            _entries.Enqueue((eventId.Id, formatter(state, exception) + (logLevel >= LogLevel.Error && exception is not null ? $"\n{exception}" : "")));
        }
    }

    public void Dispose()
    {
    }
}
