using System.Globalization;
using System.Numerics;

namespace Chirps.Silo.Commands.Display;

/// <summary>Formats numbers, times and sizes for display, independent of the system's culture.</summary>
internal static class DisplayFormat
{
    /// <summary><c>0.42 ms</c>, <c>12.3 ms</c>, <c>1.5 s</c>.</summary>
    public static string Milliseconds(double? milliseconds) => milliseconds switch
    {
        null => "-",
        < 10 => string.Create(CultureInfo.InvariantCulture, $"{milliseconds:0.00} ms"),
        < 1000 => string.Create(CultureInfo.InvariantCulture, $"{milliseconds:0.0} ms"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{milliseconds / 1000:0.0} s"),
    };

    /// <summary>Formats an age in its two largest units: <c>4s</c>, <c>2m31s</c>, <c>3h05m</c>, <c>12d04h</c>.</summary>
    public static string Age(TimeSpan age) => age switch
    {
        { TotalSeconds: < 60 } => string.Create(CultureInfo.InvariantCulture, $"{Math.Max(0, (int)age.TotalSeconds)}s"),
        { TotalMinutes: < 60 } => string.Create(CultureInfo.InvariantCulture, $"{(int)age.TotalMinutes}m{age.Seconds:00}s"),
        { TotalHours: < 24 } => string.Create(CultureInfo.InvariantCulture, $"{(int)age.TotalHours}h{age.Minutes:00}m"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{(int)age.TotalDays}d{age.Hours:00}h"),
    };

    /// <summary>Formats the local time of day with milliseconds.</summary>
    public static string Clock(DateTimeOffset at) => at.ToLocalTime().ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);

    /// <summary><c>512 B</c>, <c>3.4 KiB</c>, <c>1.2 GiB</c>.</summary>
    public static string Bytes<T>(T bytes)
        where T : IBinaryInteger<T>
    {
        string[] units = ["B", "KiB", "MiB", "GiB", "TiB"];
        var unit = 0;
        var value = double.CreateChecked(bytes);
        while (value >= 1024 && unit < units.Length - 1)
        {
            value /= 1024;
            unit++;
        }

        return unit == 0 ? $"{bytes} B" : string.Create(CultureInfo.InvariantCulture, $"{value:0.0} {units[unit]}");
    }

    /// <summary>Formats a number with thousands separators.</summary>
    public static string Count<T>(T number)
        where T : IBinaryInteger<T> => number.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Formats a number with a noun, whose plural ends in s.</summary>
    public static string Count<T>(T count, string noun)
        where T : IBinaryInteger<T> => count == T.One ? $"1 {noun}" : $"{Count(count)} {noun}s";

    /// <summary>Returns untrusted text as one line, with spaces instead of control characters, which a terminal could interpret.</summary>
    public static string Line(string text) => string.Create(text.Length, text, static (line, text) =>
    {
        for (var index = 0; index < line.Length; index++)
        {
            line[index] = char.IsControl(text[index]) ? ' ' : text[index];
        }
    });

    /// <summary>Returns a payload as one line.</summary>
    public static string Line(string? text, string base64) => text is null ? $"base64:{base64}" : Line(text);
}
