using System.Text.RegularExpressions;
using Chirps.Node.Credentials;

namespace Chirps.Silo.Configuration;

/// <summary>Hides the passwords of URLs. It works on the text, because <see cref="Uri"/> rejects or rewrites a password with special characters.</summary>
internal static partial class UrlSecrets
{
    /// <summary>What is shown instead of a secret.</summary>
    public const string Stars = "***";

    /// <summary>Hides the password and the query of a text with <c>user:password@</c>. The same for all after <c>password=</c>, and for an exported authority.</summary>
    public static string Hide(string text) => PasswordSetting().Replace(HideUserInfo(AuthoritySecret.Hide(text)), Stars);

    /// <summary>Hides the value of a secret option. Only the user and the servers of a URL remain.</summary>
    public static string HideSecret(string value)
    {
        var hidden = HideUserInfo(value);
        if (hidden != value)
        {
            return Scheme().IsMatch(value) ? hidden : Stars;
        }

        // An invitation parses as a URL too, but has no host.
        var isOnlyServer = Uri.TryCreate(value, UriKind.Absolute, out var url) && url is { Host.Length: > 0, UserInfo: "", PathAndQuery: "" or "/", Fragment: "" };
        return isOnlyServer || value.Length == 0 ? value : Stars;
    }

    private static string HideUserInfo(string text)
    {
        var start = Scheme().Match(text).Length;
        var (colon, at, query) = (text.IndexOf(':', start), text.LastIndexOf('@'), text.IndexOf('?', start));
        if (colon < 0 || at < colon || Path.IsPathFullyQualified(text))
        {
            return text;
        }

        if (query < 0)
        {
            return $"{text[..colon]}:{Stars}{text[at..]}";
        }

        // With a question mark before the at sign, the rest is either the host or a part of the query.
        return query < at ? text[..start] + Stars : $"{text[..colon]}:{Stars}{text[at..query]}?{Stars}";
    }

    [GeneratedRegex(@"^\s*[A-Za-z][A-Za-z0-9+.-]*://")]
    private static partial Regex Scheme();

    [GeneratedRegex(@"(?<=(^|[;?&\s])(password|pwd|psw)\s*=).*", RegexOptions.IgnoreCase | RegexOptions.Singleline)]
    private static partial Regex PasswordSetting();
}
