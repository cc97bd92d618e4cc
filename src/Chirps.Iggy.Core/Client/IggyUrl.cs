using System.Buffers;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Client;

/// <summary>Parses client options in URL form.</summary>
internal static class IggyUrl
{
    /// <summary>The scheme for plain TCP.</summary>
    public const string PlainScheme = "iggy";

    /// <summary>The scheme for TLS.</summary>
    public const string TlsScheme = "iggy+tls";

    /// <summary>How to write a password with special characters, for messages.</summary>
    public const string EncodingAdvice = "A password in a URL needs percent-encoding: write %40 for @, %2F for /, %3F for ?, %23 for #, %5C for \\ and %25 for %, or use password-file.";

    private static readonly SearchValues<char> _delimiters = SearchValues.Create(@"@/?#\");

    /// <summary>Parses a URL.</summary>
    /// <exception cref="FormatException">The URL is invalid.</exception>
    public static IggyClientOptions Parse(string url)
    {
        if (IggyScheme.IsQuic(url))
        {
            throw new FormatException($"An Iggy URL cannot use QUIC: {IggyScheme.QuicAdvice}.");
        }

        try
        {
            return Read(url);
        }
        catch (FormatException) when (HasDelimiterInUser(url))
        {
            // The original message describes the wrong part of the URL, and may quote a part of the password.
            throw new FormatException($"The Iggy URL cannot be read. {EncodingAdvice}");
        }
    }

    /// <summary>Parses <c>host:port</c> or <c>host</c>.</summary>
    /// <exception cref="FormatException">The text has neither form.</exception>
    public static (string Host, int Port) ParseServer(string server)
    {
        if (Uri.TryCreate($"{PlainScheme}://{server}", UriKind.Absolute, out var uri) && uri.Host.Length > 0 && uri.PathAndQuery is "" or "/" && uri.UserInfo.Length == 0)
        {
            return (uri.DnsSafeHost, uri.IsDefaultPort || uri.Port <= 0 ? IggyClientOptions.DefaultPort : uri.Port);
        }

        throw new FormatException("A server in the Iggy URL does not have the form host:port.");
    }

    /// <summary>Returns the form that <see cref="ParseServer"/> reads.</summary>
    public static string FormatServer(string host, int port) => host.Contains(':', StringComparison.Ordinal) ? $"[{host}]:{port}" : $"{host}:{port}";

    private static bool HasDelimiterInUser(string url)
    {
        var (scheme, at) = (url.IndexOf("://", StringComparison.Ordinal), url.LastIndexOf('@'));
        return scheme >= 0 && at > scheme && url.AsSpan((scheme + 3)..at).ContainsAny(_delimiters);
    }

    private static IggyClientOptions Read(string url)
    {
        var (first, others) = Split(url);
        if (!Uri.TryCreate(first, UriKind.Absolute, out var uri) || uri.Scheme is not (PlainScheme or TlsScheme) || uri.Host.Length == 0)
        {
            throw new FormatException($"An Iggy URL has the form {PlainScheme}://user:password@host:port or {TlsScheme}://user:password@host:port. "
                + "Servers of a cluster are separated by commas: host1:port,host2:port.");
        }

        if (uri.AbsolutePath is not ("" or "/") || uri.Fragment.Length > 0)
        {
            throw new FormatException("An Iggy URL cannot have a path or a fragment.");
        }

        var options = new IggyClientOptions
        {
            Host = uri.DnsSafeHost,
            Port = uri.IsDefaultPort || uri.Port <= 0 ? IggyClientOptions.DefaultPort : uri.Port,
            UseTls = uri.Scheme == TlsScheme,
            OtherServers = others,
        };
        return WithQuery(WithUser(options, uri.UserInfo), uri.Query);
    }

    /// <summary>Splits a URL into the URL with only the first server, and the other servers.</summary>
    private static (string Url, string[] Others) Split(string url)
    {
        var start = url.IndexOf("://", StringComparison.Ordinal);
        if (start < 0)
        {
            return (url, []);
        }

        // Starts after the user information, because a password may contain commas.
        var end = url.AsSpan(start + 3).IndexOfAny('/', '?', '#') is >= 0 and var length ? start + 3 + length : url.Length;
        var hosts = Math.Max(url.LastIndexOf('@', end - 1), start + 2) + 1;
        var servers = url[hosts..end].Split(',');
        Array.ForEach(servers[1..], static server => _ = ParseServer(server));
        return (url[..hosts] + servers[0] + url[end..], servers[1..]);
    }

    private static IggyClientOptions WithUser(IggyClientOptions options, string userInfo)
    {
        if (userInfo.Length == 0)
        {
            return options;
        }

        var colon = userInfo.IndexOf(':', StringComparison.Ordinal);
        var user = Uri.UnescapeDataString(colon < 0 ? userInfo : userInfo[..colon]);
        return options with
        {
            User = user.Length > 0 ? user : options.User,
            Password = colon < 0 ? null : Uri.UnescapeDataString(userInfo[(colon + 1)..]),
        };
    }

    private static IggyClientOptions WithQuery(IggyClientOptions options, string query)
    {
        foreach (var pair in query.TrimStart('?').Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            var equals = pair.IndexOf('=', StringComparison.Ordinal);
            var key = equals < 0 ? pair : pair[..equals];
            var value = equals < 0 ? "" : Uri.UnescapeDataString(pair[(equals + 1)..]);
            options = key switch
            {
                "dialect" => options with { Dialect = Dialect(value) },
                "password-file" => options with { PasswordFile = value },
                "password-env" => options with { PasswordVariable = value },
                "token-file" => options with { TokenFile = value },
                "token-env" => options with { TokenVariable = value },
                "ca-file" => options with { Tls = TrustOf(value) },
                _ => throw new FormatException($"Unknown parameter \"{key}\" in the Iggy URL."),
            };
        }

        return options;
    }

    private static IggyDialect Dialect(string value) => value switch
    {
        "auto" => IggyDialect.Auto,
        "classic" => IggyDialect.Classic,
        "vsr" => IggyDialect.Vsr,
        _ => throw new FormatException("The dialect in an Iggy URL must be auto, classic or vsr."),
    };

    private static Func<SslClientAuthenticationOptions> TrustOf(string file) => () =>
    {
        var roots = new X509Certificate2Collection();
        roots.ImportFromPemFile(file);
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.AddRange(roots);
        return new SslClientAuthenticationOptions { CertificateChainPolicy = policy };
    };
}
