using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Operations;

public sealed class PrintableLogTests
{
    private static readonly Action<ILogger, string, long, Exception?> _lost = LoggerMessage.Define<string, long>(LogLevel.Information, 6027, "Lost the lease {Name} with fence {Fence}");

    private readonly LastEvent _log = new();

    [Fact]
    public void Control_characters_in_a_name_reach_neither_the_text_nor_the_fields()
    {
        _lost(_log.Guarded(), "ä\e[2J\r\n\u009b", 7, null);

        Assert.Equal(@"Lost the lease ä\u001b[2J \u009b with fence 7", _log.Text);
        Assert.Equal([@"ä\u001b[2J \u009b", 7L], _log.Fields.Take(2).Select(static field => field.Value));
    }

    [Fact]
    public void An_escape_in_an_inner_exception_is_replaced()
    {
        _lost(_log.Guarded(), "job", 7, new IOException("outer", new FormatException("\e[2J")));

        Assert.Contains(@"System.FormatException: \u001b[2J", _log.Failure!.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_ordinary_exception_is_passed_on_as_it_is()
    {
        var failure = new IOException("two\nlines");

        _lost(_log.Guarded(), "job", 7, failure);

        Assert.Same(failure, _log.Failure);
    }

    private sealed class LastEvent : ILogger
    {
        public string? Text { get; private set; }

        public IReadOnlyList<KeyValuePair<string, object?>> Fields { get; private set; } = [];

        public Exception? Failure { get; private set; }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
            => (Text, Fields, Failure) = (formatter(state, exception), (IReadOnlyList<KeyValuePair<string, object?>>)state!, exception);
    }
}
