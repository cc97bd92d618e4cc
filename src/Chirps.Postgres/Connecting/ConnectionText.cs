using System.Text.RegularExpressions;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Reads a connection string of Npgsql, or one of <see cref="LibpqText"/>. It refuses a text whose password may have ended up in a value that messages show.</summary>
internal static partial class ConnectionText
{
    private const string Forms = "Use Host=db;Database=shop;Username=app;Password=… with quotes around a value that contains a semicolon, "
        + "or postgres://app:password@db:5432/shop with special characters as %XX";

    public static bool IsUrl(string text) => LibpqText.IsUrl(Unwrap(text));

    /// <param name="text">The text.</param>
    /// <param name="variables">Returns a variable of the environment; <see langword="null"/> for those of this process.</param>
    /// <exception cref="FormatException">The text is not valid. The message never quotes it, because it can contain a password.</exception>
    public static NpgsqlConnectionStringBuilder Parse(string text, Func<string, string?>? variables = null)
    {
        text = Unwrap(text);
        var libpq = new LibpqText(variables ?? Environment.GetEnvironmentVariable);
        if (LibpqText.IsUrl(text))
        {
            return Checked(libpq.ReadUrl(text));
        }

        // Npgsql also reads "host=db user=app", as one long host. And libpq reads "Options=-c x=1;Host=db", as two settings.
        var settings = TryParseNpgsql(text);
        var isNpgsql = settings is not null && ProblemOf(settings) is null;
        if (!isNpgsql && LibpqText.IsSettings(text))
        {
            return Checked(libpq.ReadSettings(text));
        }

        return Checked(settings ?? throw ErrorOfNpgsql(text));
    }

    /// <summary>Whether a list of hosts has only names, addresses and folders of sockets.</summary>
    public static bool AreHosts(string hosts) => Array.TrueForAll(SplitHosts(hosts), HostSyntax().IsMatch);

    /// <summary>Returns the name of the database, unless it has characters that suggest a mistyped separator.</summary>
    public static string DatabaseToShow(NpgsqlConnectionStringBuilder settings)
    {
        var name = settings.Database ?? settings.Username ?? "";
        return name.All(static letter => char.IsLetterOrDigit(letter) || letter is '_' or '-' or '.') ? name : "…";
    }

    public static string[] SplitHosts(string hosts) => hosts.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Whether Npgsql has refused a keyword or a value. Such an exception quotes them.</summary>
    public static bool IsRefusal(Exception exception)
        => exception is ArgumentException or FormatException or KeyNotFoundException or InvalidCastException or OverflowException;

    /// <summary>Describes a setting that was refused. Anything but a keyword may be a part of a password.</summary>
    public static FormatException ErrorIn(string key, int number)
    {
        var isKeyword = new NpgsqlConnectionStringBuilder().ContainsKey(key);
        var problem = isKeyword ? $"an invalid value of {key}" : "an unknown keyword";
        return new FormatException($"has {problem} in its part number {number}. {Forms}");
    }

    /// <summary>Removes what consoles print around the text.</summary>
    private static string Unwrap(string text) => Wrapped().Match(text.Trim()).Groups["text"].Value;

    private static NpgsqlConnectionStringBuilder Checked(NpgsqlConnectionStringBuilder settings)
        => ProblemOf(settings) is { } problem ? throw new FormatException($"{problem}. {Forms}") : settings;

    private static string? ProblemOf(NpgsqlConnectionStringBuilder settings)
    {
        if (SplitHosts(settings.Host ?? "").Length == 0)
        {
            return "names no Host";
        }

        if (!AreHosts(settings.Host!))
        {
            return "has a host or port that is not valid";
        }

        // Errors quote names and paths.
        var values = settings.Where(static setting => !setting.Key.Contains("Password", StringComparison.Ordinal)).Select(static setting => $"{setting.Value}");
        var hasPassword = values.Any(PasswordInside().IsMatch) || $"{settings.Database}".Contains("://", StringComparison.Ordinal);
        return hasPassword ? "lacks a separator before the password" : null;
    }

    private static NpgsqlConnectionStringBuilder? TryParseNpgsql(string text)
    {
        try
        {
            return new NpgsqlConnectionStringBuilder(text);
        }
        catch (Exception exception) when (IsRefusal(exception))
        {
            return null;
        }
    }

    /// <summary>Finds the setting after the longest start of the text that is valid.</summary>
    private static FormatException ErrorOfNpgsql(string text)
    {
        var ends = Enumerable.Range(0, text.Length).Where(index => text[index] == ';').ToList();
        var valid = ends.FindLastIndex(end => TryParseNpgsql(text[..end]) is not null) + 1;
        var rest = valid == 0 ? text : text[(ends[valid - 1] + 1)..];
        return ErrorIn(rest.Split('=')[0].Trim(), valid + 1);
    }

    [GeneratedRegex("""^(psql\s+)?(?<quote>['"]?)(jdbc:)?(?<text>.*)\k<quote>$""", RegexOptions.ExplicitCapture | RegexOptions.Singleline)]
    private static partial Regex Wrapped();

    [GeneratedRegex(
        """
        ^( [\w.-]+ (:\d+)?                            # a name or IPv4 address
         | \[ [0-9a-f:.]+ (%[\w.-]+)? \] (:\d+)?      # IPv6
         | ([0-9a-f]{0,4}:){2,7} [0-9a-f.]* (%[\w.-]+)?
         | (?!.*//) ([/@]|[a-z]:[\\/]) [^=]*          # a socket, and no URL
         )$
        """,
        RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex HostSyntax();

    [GeneratedRegex(@"(password|pwd|psw)\s*=", RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase)]
    private static partial Regex PasswordInside();
}
