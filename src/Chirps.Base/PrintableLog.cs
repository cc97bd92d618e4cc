using System.Collections.ObjectModel;
using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>Keeps control characters out of the log. Names and texts of users could otherwise forge a line, or send commands to the terminal of its reader.</summary>
internal static class PrintableLog
{
    /// <summary>Logs an event with the control characters of its text, its fields and its exception replaced. An event without any is passed on as it is.</summary>
    public static void LogPrintable<TState>(this ILogger logger, LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        var printable = HasEscapes(exception) ? new PrintableException(exception!) : exception;
        var text = formatter(state, printable);
        if (!text.Any(char.IsControl))
        {
            logger.Log(level, id, state, printable, formatter);
            return;
        }

        // Some providers ignore the text, and format the fields themselves.
        var fields = state as IEnumerable<KeyValuePair<string, object?>> ?? [];
        var replaced = fields.Select(static field => field.Value is string value ? new(field.Key, Line(value)) : field);
        var line = new PrintableState([.. replaced], Line(text));
        logger.Log(level, id, line, printable, static (state, _) => state.ToString());
    }

    private static bool IsEscape(char letter) => char.IsControl(letter) && letter is not ('\r' or '\n' or '\t');

    private static bool HasEscapes(Exception? exception) => exception is not null && (exception.Readable().Message.Any(IsEscape) || HasEscapes(exception.InnerException));

    private static string Lines(string text) => string.Concat(text.Select(static letter => IsEscape(letter) ? $"\\u{(int)letter:x4}" : letter.ToString()));

    private static string Line(string text) => Lines(text).ReplaceLineEndings(" ").Replace('\t', ' ');

    private sealed class PrintableState(KeyValuePair<string, object?>[] fields, string text) : ReadOnlyCollection<KeyValuePair<string, object?>>(fields)
    {
        public override string ToString() => text;
    }

    /// <summary>Prints like the original, with its type and stack trace.</summary>
    private sealed class PrintableException(Exception original) : Exception(Lines(original.Message))
    {
        public override string? StackTrace => original.StackTrace;

        public override string ToString() => Lines(original.ToString());
    }
}
