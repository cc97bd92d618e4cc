using System.Buffers;
using System.Globalization;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Parses sizes and durations in configuration syntax: "128 MiB", "7 days", "1h 30m".</summary>
internal static class OptionText
{
    private const ulong Second = 1_000_000;
    private const ulong Day = 86_400 * Second;

    private static readonly SearchValues<char> _unitEnds = SearchValues.Create(" 0123456789");

    /// <summary>Parses a number of bytes or microseconds.</summary>
    /// <param name="text">The text.</param>
    /// <param name="isTime">Whether the text is a duration.</param>
    /// <param name="number">The number.</param>
    /// <returns><see langword="false"/> if the text is invalid or the number does not fit into 64 bits.</returns>
    public static bool TryReadNumber(string text, bool isTime, out ulong number)
    {
        number = 0;
        var rest = text.AsSpan().Trim();
        if (rest is "unlimited" or "never")
        {
            number = IggyLimits.Unlimited;
            return true;
        }

        if (rest.IsEmpty)
        {
            return false;
        }

        while (!rest.IsEmpty)
        {
            var digits = rest.IndexOfAnyExceptInRange('0', '9');
            if (digits < 0)
            {
                digits = rest.Length;
            }

            var unitStart = rest[digits..].TrimStart();
            var letters = unitStart.IndexOfAny(_unitEnds);
            var unit = letters < 0 ? unitStart : unitStart[..letters];
            if (!ulong.TryParse(rest[..digits], NumberStyles.None, CultureInfo.InvariantCulture, out var count)
                || (isTime ? TimeUnit(unit) : SizeUnit(unit)) is not { } factor
                || count > (ulong.MaxValue - number) / factor)
            {
                return false;
            }

            number += count * factor;
            rest = unitStart[unit.Length..].TrimStart();
        }

        return true;
    }

    private static ulong? SizeUnit(ReadOnlySpan<char> unit) => unit switch
    {
        "" or "B" => 1,
        "KB" => 1000,
        "MB" => 1_000_000,
        "GB" => 1_000_000_000,
        "TB" => 1_000_000_000_000,
        "KiB" => 1UL << 10,
        "MiB" => 1UL << 20,
        "GiB" => 1UL << 30,
        "TiB" => 1UL << 40,
        _ => null,
    };

    private static ulong? TimeUnit(ReadOnlySpan<char> unit) => unit switch
    {
        "" or "us" => 1,
        "ms" => 1000,
        "s" or "sec" or "secs" or "second" or "seconds" => Second,
        "m" or "min" or "mins" or "minute" or "minutes" => 60 * Second,
        "h" or "hr" or "hrs" or "hour" or "hours" => 3600 * Second,
        "d" or "day" or "days" => Day,
        "w" or "week" or "weeks" => 7 * Day,
        _ => null,
    };
}
