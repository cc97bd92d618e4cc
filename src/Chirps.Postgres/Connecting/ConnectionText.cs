using System.Text.RegularExpressions;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Reads a connection string of Npgsql, or a URL or settings as hosted databases and <c>psql</c> write them.</summary>
internal static partial class ConnectionText
{
    /// <summary>The parameters of libpq whose names Npgsql does not know.</summary>
    private static readonly Dictionary<string, string> _keywords = new(StringComparer.OrdinalIgnoreCase)
    {
        ["user"] = "Username",
        ["dbname"] = "Database",
        ["sslrootcert"] = "Root Certificate",
        ["sslcert"] = "SSL Certificate",
        ["sslkey"] = "SSL Key",
        ["connect_timeout"] = "Timeout",
        ["application_name"] = "Application Name",
        ["channel_binding"] = "Channel Binding",
    };

    public static bool IsUrl(string text) => text.TrimStart().Split("://") is [var scheme, _, ..] && scheme.ToLowerInvariant() is "postgres" or "postgresql";

    /// <exception cref="FormatException">The text is none of these. The message never quotes it, because it can contain a password.</exception>
    public static NpgsqlConnectionStringBuilder Parse(string text)
    {
        var settings = TryParse(text.Trim()) ?? throw new FormatException(
            $"has an unknown keyword or an invalid value{PlaceOfError(text.Trim())}. Use Host=db;Database=shop;Username=app;Password=… with quotes around a value that contains a semicolon, "
                + "or postgres://app:password@db:5432/shop with special characters as %XX");
        return string.IsNullOrWhiteSpace(settings.Host) ? throw new FormatException("names no Host") : settings;
    }

    private static NpgsqlConnectionStringBuilder? TryParse(string text)
    {
        try
        {
            return IsUrl(text) ? ParseUrl(text) : ParseSettings(text);
        }
        catch (Exception exception) when (exception is ArgumentException or FormatException or KeyNotFoundException or InvalidCastException or OverflowException)
        {
            return null;
        }
    }

    /// <summary>Counts the settings of the longest start of the text that is valid.</summary>
    private static string PlaceOfError(string text)
    {
        var (separators, first) = IsUrl(text) ? ("?&", 0) : (";", 1);
        var ends = Enumerable.Range(0, text.Length).Where(index => separators.Contains(text[index], StringComparison.Ordinal)).ToList();
        var number = ends.FindLastIndex(end => TryParse(text[..end]) is not null) + 1 + first;
        return number == 0 || ends.Count == 0 ? "" : $" in its part number {number}";
    }

    private static NpgsqlConnectionStringBuilder ParseSettings(string text)
    {
        if (SettingsOfLibpq().Match(text) is not { Success: true, Groups: var groups })
        {
            return new NpgsqlConnectionStringBuilder(text);
        }

        var settings = new NpgsqlConnectionStringBuilder();
        foreach (var (key, value) in groups["key"].Captures.Zip(groups["value"].Captures))
        {
            Set(settings, key.Value, Escape().Replace(value.Value, "$1"));
        }

        return settings;
    }

    private static NpgsqlConnectionStringBuilder ParseUrl(string url)
    {
        var settings = new NpgsqlConnectionStringBuilder();
        var (place, query) = Cut(url[(url.IndexOf("://", StringComparison.Ordinal) + 3)..], '?');
        if (place.LastIndexOf('@') is >= 0 and var at)
        {
            var (user, password) = Cut(place[..at], ':');
            (settings.Username, settings.Password, place) = (Uri.UnescapeDataString(user), Uri.UnescapeDataString(password), place[(at + 1)..]);
        }

        var (hosts, database) = Cut(place, '/');
        (settings.Host, settings.Database) = (Uri.UnescapeDataString(hosts), database.Length > 0 ? Uri.UnescapeDataString(database) : null);

        foreach (var (key, value) in query.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(static pair => Cut(pair, '=')))
        {
            Set(settings, key, Uri.UnescapeDataString(value));
        }

        return settings;
    }

    private static void Set(NpgsqlConnectionStringBuilder settings, string key, string value)
    {
        // Chirps looks for the primary itself.
        if (key != "target_session_attrs")
        {
            settings[_keywords.GetValueOrDefault(key, key)] = key == "sslmode" ? value.Replace("-", "", StringComparison.Ordinal) : value;
        }
    }

    /// <summary>Two or more settings that spaces separate: <c>host=db password='a b'</c>.</summary>
    [GeneratedRegex(@"^((?<key>[a-z_]+)=('(?<value>([^'\\]|\\.)*)'|(?<value>[^\s;']+))(\s+|$)){2,}$", RegexOptions.ExplicitCapture)]
    private static partial Regex SettingsOfLibpq();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escape();

    private static (string Before, string After) Cut(string text, char separator) => text.Split(separator, 2) is [var before, var after] ? (before, after) : (text, "");
}
