using System.Globalization;

namespace Chirps.Faults;

/// <summary>Writes the log to standard output with the journal's clock, and warnings and errors to the journal too.</summary>
public sealed class JournalLogger(JournalWriter journal, string category = "") : ILoggerProvider, ILogger
{
    public ILogger CreateLogger(string categoryName) => new JournalLogger(journal, categoryName);

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        var text = formatter(state, exception);
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{Clock.Now:F3} {logLevel} {category}[{eventId.Id}] {text} {exception}"));
        if (logLevel >= LogLevel.Warning)
        {
            journal.Write(new Logged(logLevel > LogLevel.Warning, category, eventId.Id, $"{text} {exception?.Message}".Split('\n')[0].TrimEnd()));
        }
    }

    public void Dispose()
    {
    }
}
