using System.Text.RegularExpressions;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Reads a URL, or settings such as <c>host=db password='a b'</c>, with the meaning that they have in <c>psql</c>. One instance reads one text.</summary>
/// <param name="variables">Returns a variable of the environment.</param>
internal sealed partial class LibpqText(Func<string, string?> variables)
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

    private readonly NpgsqlConnectionStringBuilder _settings = [];
    private readonly HashSet<string> _given = new(StringComparer.OrdinalIgnoreCase);

    public static bool IsUrl(string text) => Cut(text, "://").Before.ToLowerInvariant() is "postgres" or "postgresql" && text.Contains("://", StringComparison.Ordinal);

    /// <summary>Whether a text has two or more settings that spaces separate, and not semicolons.</summary>
    public static bool IsSettings(string text) => Settings().IsMatch(text) && !FirstEndsWithSemicolon().IsMatch(text);

    /// <exception cref="FormatException">A setting is not valid.</exception>
    public NpgsqlConnectionStringBuilder ReadSettings(string text)
    {
        var groups = Settings().Match(text).Groups;
        var values = groups["value"].Captures.Select(static value => Escape().Replace(value.Value, "$1"));
        return Complete(groups["key"].Captures.Select(static key => key.Value).Zip(values));
    }

    /// <exception cref="FormatException">A parameter is not valid.</exception>
    public NpgsqlConnectionStringBuilder ReadUrl(string url)
    {
        var (place, query) = Cut(Cut(url, "://").After, "?");
        var at = place.LastIndexOf('@');
        if (at >= 0)
        {
            var (user, password) = Cut(place[..at], ":");
            (_settings.Username, _settings.Password) = (Uri.UnescapeDataString(user), Uri.UnescapeDataString(password));
        }

        var (hosts, database) = Cut(place[(at + 1)..], "/");
        _settings.Host = Uri.UnescapeDataString(hosts);
        _settings.Database = database.Length > 0 ? Uri.UnescapeDataString(database) : null;

        var parameters = query.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(static pair => Cut(pair, "="));
        return Complete(parameters.Select(static pair => (pair.Before, Uri.UnescapeDataString(pair.After))));
    }

    private static (string Before, string After) Cut(string text, string separator)
        => text.Split(separator, 2) is [var before, var after] ? (before, after) : (text, "");

    private NpgsqlConnectionStringBuilder Complete(IEnumerable<(string Key, string Value)> parameters)
    {
        foreach (var (index, (key, value)) in parameters.Index())
        {
            if (!TrySet(key.ToLowerInvariant(), value))
            {
                throw ConnectionText.ErrorIn(_keywords.GetValueOrDefault(key, key), index + 1);
            }
        }

        SetFromVariable("port", "PGPORT");
        SetFromVariable("sslmode", "PGSSLMODE");
        SetFromVariable("sslrootcert", "PGSSLROOTCERT");
        ApplyRootCertificate();
        return _settings;
    }

    private void SetFromVariable(string key, string variable)
    {
        if (!_given.Contains(key) && variables(variable) is { Length: > 0 } value && !TrySet(key, value))
        {
            throw new FormatException($"takes its {key} from the environment variable {variable}, which is not valid");
        }
    }

    private bool TrySet(string key, string value)
    {
        // Chirps looks for the primary itself, and works with a pooler anyway.
        if (key is "target_session_attrs" or "pgbouncer")
        {
            return true;
        }

        try
        {
            _settings[_keywords.GetValueOrDefault(key, key)] = key == "sslmode" ? value.Replace("-", "", StringComparison.Ordinal) : value;
            _given.Add(key);
            return true;
        }
        catch (Exception exception) when (ConnectionText.IsRefusal(exception))
        {
            return false;
        }
    }

    /// <summary>In libpq, a root certificate makes the check of the server stricter. In Npgsql, only the mode decides.</summary>
    private void ApplyRootCertificate()
    {
        if (_settings.RootCertificate == "system")
        {
            if (_given.Contains("sslmode") && _settings.SslMode != SslMode.VerifyFull)
            {
                throw new FormatException("has sslrootcert=system, which needs sslmode=verify-full");
            }

            (_settings.RootCertificate, _settings.SslMode) = (null, SslMode.VerifyFull);
        }
        else if (_settings.SslMode == SslMode.Require && File.Exists(_settings.RootCertificate ?? DefaultRootCertificate()))
        {
            _settings.SslMode = SslMode.VerifyCA;
        }
    }

    private string? DefaultRootCertificate()
    {
        var (home, folder) = OperatingSystem.IsWindows() ? (variables("APPDATA"), "postgresql") : (variables("HOME"), ".postgresql");
        return home is null ? null : Path.Combine(home, folder, "root.crt");
    }

    [GeneratedRegex(@"^((?<key>\w+)\s*=\s*('(?<value>([^'\\]|\\.)*)'\s*|(?<value>(?!')([^\s\\]|\\.)+)(\s+|$))){2,}$", RegexOptions.ExplicitCapture)]
    private static partial Regex Settings();

    [GeneratedRegex(@"^\w+\s*=\s*[^\s']*;")]
    private static partial Regex FirstEndsWithSemicolon();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escape();
}
