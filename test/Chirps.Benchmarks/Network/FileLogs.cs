using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Chirps.Benchmarks.Network;

/// <summary>Writes the logs of a node into a file, to analyze a run that missed its goal.</summary>
internal sealed class FileLogs(string path) : ILoggerProvider
{
    private readonly StreamWriter _file = new(path, append: true) { AutoFlush = true };

    public ILogger CreateLogger(string categoryName) => new FileLog(_file, categoryName[(categoryName.LastIndexOf('.') + 1)..]);

    public void Dispose() => _file.Dispose();

    private sealed class FileLog(StreamWriter file, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            lock (file)
            {
                file.WriteLine($"{Stopwatch.GetTimestamp() / (double)Stopwatch.Frequency:F3} {logLevel} {category}: {formatter(state, exception)}");
            }
        }
    }
}
