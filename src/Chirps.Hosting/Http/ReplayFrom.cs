using System.Globalization;
using System.Text.RegularExpressions;
using Chirps.Channels.Replaying;
using Chirps.Iggy.Durable;

namespace Chirps.Hosting.Http;

/// <summary>Parses the start of a replay and the position of a group, for HTTP and the command line.</summary>
internal static partial class ReplayFrom
{
    /// <summary>What is valid, for messages.</summary>
    public const string Expected = "beginning, now, an offset, or a date that exists in the calendar, with the year first, like 2026-01-31 or 2026-01-31T12:00:00Z";

    /// <summary>The same for the position of a group.</summary>
    public const string ExpectedPosition = "beginning, end, or a time with the year first, like 2026-01-31T12:00:00Z";

    private const string YearFirst = @"^\s*[0-9]{4}(-[0-9]{2}|([-/. ]+[0-9]{1,2}){2})";
    private const string TimeOfDay = @"^\s*[0-9]{1,2}:[0-9]{2}(:[0-9]{2}(\.[0-9]+)?)?\s*([AP]M|Z|[-+][0-9:]+)?\s*$";
    private const string MonthName = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec";

    /// <returns><see langword="null"/> if the text is invalid or ambiguous.</returns>
    public static ReplayStart? Parse(string text) => text switch
    {
        "beginning" => ReplayStart.Beginning,
        "now" => ReplayStart.Now,
        _ when ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var offset) => ReplayStart.Offset(offset),
        _ when InstantOf(text) is { } instant => ReplayStart.Instant(instant),
        _ => null,
    };

    /// <inheritdoc cref="Parse"/>
    public static ReplayStart? PositionOf(string text) => text switch
    {
        "end" => ReplayStart.Now,
        _ => Parse(text) is { Kind: not ReplayStartKind.Offset } position ? position : null,
    };

    /// <summary>Parses a time whose day and month cannot be confused. .NET alone reads <c>01/12/2027</c> and <c>1.5</c> as days in January.</summary>
    public static DateTimeOffset? InstantOf(string text)
        => Unambiguous().IsMatch(text) && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var instant) ? instant : null;

    [GeneratedRegex($"{YearFirst}|{TimeOfDay}|{MonthName}", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Unambiguous();
}
