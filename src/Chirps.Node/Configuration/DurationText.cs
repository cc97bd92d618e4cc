using System.Globalization;
using System.Text.RegularExpressions;

namespace Chirps.Node;

/// <summary>Explains durations that are valid, but often mean something else than their author expects. Commands, settings and HTTP share these rules.</summary>
internal static partial class DurationText
{
    /// <summary>Returns why a text must not set a retention or the period of a job; <see langword="null"/> if it may.</summary>
    public static string? RetentionProblem(string text)
        => LoneCapitalM().Match(text) is { Success: true } match ? $"'{text}' could mean minutes or months: write {match.Groups[1]}m for minutes, or days such as 30d" : null;

    /// <summary>Returns what a misleading duration means; <see langword="null"/> for any other text.</summary>
    public static string? Warning(string text)
    {
        if (!Quantities.TryParseDuration(text, out var duration))
        {
            return null;
        }

        if (LoneCapitalM().IsMatch(text))
        {
            return $"'{text}' means {InWords(duration)}: write {Quantities.Format(duration)}, or days such as 30d for a month";
        }

        // .NET reads the first of three numbers as hours up to 23, and as days from 24 on.
        return duration.Days > 0 && ThreeNumbers().IsMatch(text)
            ? $"'{text}' means {InWords(duration)}: write {duration.Days}h for hours, or {duration.Days}d for days"
            : null;
    }

    /// <summary>Returns a warning for each setting with a misleading duration.</summary>
    public static IEnumerable<(string Key, string Problem)> Warnings(IEnumerable<KeyValuePair<string, string?>> settings, IEnumerable<OptionEntry> options)
    {
        var durations = options.Where(static option => option.Type == typeof(TimeSpan)).Select(static option => option.Key).ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var (key, value) in settings)
        {
            if (durations.Contains(key) && Warning(value ?? "") is { } warning)
            {
                yield return (key, $"may be a mistake. {warning}");
            }
        }
    }

    /// <summary>Spells out the units of a duration that is not negative: <c>1 hour 30 minutes</c>.</summary>
    public static string InWords(TimeSpan duration)
    {
        var seconds = (decimal)(duration.Ticks % TimeSpan.TicksPerMinute) / TimeSpan.TicksPerSecond;
        (decimal Count, string Unit)[] parts = [(duration.Days, "day"), (duration.Hours, "hour"), (duration.Minutes, "minute"), (seconds, "second")];
        var words = parts.Where(static part => part.Count > 0).Select(static part => string.Create(CultureInfo.InvariantCulture, $"{part.Count} {part.Unit}{(part.Count == 1 ? "" : "s")}"));
        return string.Join(' ', words.DefaultIfEmpty("0 seconds"));
    }

    [GeneratedRegex(@"^\s*([0-9.]+)M\s*$")]
    private static partial Regex LoneCapitalM();

    [GeneratedRegex(@"^\s*[0-9]+:[0-9]+:[0-9.]+\s*$")]
    private static partial Regex ThreeNumbers();
}
