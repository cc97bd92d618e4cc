using System.Net;

namespace Chirps.Silo;

/// <summary>Section <c>Chirps:Http</c>: access to the HTTP server at <see cref="SiloOptions.HttpAddress"/>, and its limits.</summary>
internal sealed class HttpOptions
{
    /// <summary>Name of the section below <c>Chirps</c>.</summary>
    public const string Name = "Http";

    /// <summary>The shortest token: shorter ones can be guessed.</summary>
    private const int TokenLengthMin = 16;

    /// <summary>The token that every request must carry as <c>Authorization: Bearer</c>, at least 16 characters.</summary>
    /// <remarks>Without it, only <c>/healthz</c>, <c>/readyz</c> and the form to sign in are served. Empty: no token is required, which is possible on loopback only. A client with the token
    /// can send messages as this node. Prefer <see cref="TokenFile"/>: other users can see command lines and environments.</remarks>
    /// <value>Empty.</value>
    public string Token { get; set; } = "";

    /// <summary>File with the token, instead of <see cref="Token"/>.</summary>
    /// <remarks>White space around the token is ignored. A changed file takes effect within seconds, without a restart. Users who signed in with the old token must sign in again.</remarks>
    /// <value>Empty.</value>
    public string TokenFile { get; set; } = "";

    /// <summary>Serves <c>/metrics</c> without a token, for collectors that cannot send one.</summary>
    /// <remarks>Metrics reveal the load and the name of this node, but no topics and no other members.</remarks>
    /// <value><see langword="false"/>.</value>
    public bool OpenMetrics { get; set; }

    /// <summary>PEM file with the certificate for HTTPS, followed by its chain. Set <see cref="KeyPath"/> too.</summary>
    /// <remarks>Empty: plain HTTP, where the token can be read on the network path. Changed files take effect within seconds, for new connections.</remarks>
    /// <value>Empty.</value>
    public string CertPath { get; set; } = "";

    /// <summary>PEM file with the certificate's unencrypted private key.</summary>
    /// <value>Empty.</value>
    public string KeyPath { get; set; } = "";

    /// <summary>Serves HTTPS with the certificate of the mesh (<c>Chirps:Tls:CertPath</c> and <c>KeyPath</c>).</summary>
    /// <remarks>Saves a second certificate. Callers must trust the mesh's authority, and the certificate needs the names by which they call the node (<c>chirps certs issue --dns --ip</c>).</remarks>
    /// <value><see langword="false"/>.</value>
    public bool UseMeshCertificate { get; set; }

    /// <summary>Host names by which the node may be called, in addition to those of loopback, the machine's own name and, beyond loopback, every IP address. <c>*</c> allows all.</summary>
    /// <remarks>Requests with other names are refused, because any web site can point its own name at this address (DNS rebinding).</remarks>
    /// <value>None.</value>
    public IList<string> AllowedHosts { get; set; } = [];

    /// <summary>Longest request body.</summary>
    /// <remarks>A Durable payload of the default limit takes 22.4 MB in base64.</remarks>
    /// <value>24 MiB.</value>
    public int RequestBytesMax { get; set; } = 24 * 1024 * 1024;

    /// <summary>Average number of requests per second from one address.</summary>
    /// <remarks>Further ones are answered with 429 and <c>Retry-After</c>. <c>/healthz</c> and <c>/readyz</c> do not count. Programs that send many messages can repeat a message within one request
    /// (<c>count</c> of <c>/api/send</c>).</remarks>
    /// <value>200.</value>
    public int RequestsPerSecond { get; set; } = 200;

    /// <summary>Number of requests that one address may send in a burst.</summary>
    /// <value>400.</value>
    public int RequestBurst { get; set; } = 400;

    /// <summary>Maximum number of open connections.</summary>
    /// <remarks>At the limit, a new connection replaces the one that has been idle longest. If all are busy, new connections only serve health checks.</remarks>
    /// <value>512.</value>
    public int ConnectionsMax { get; set; } = 512;

    /// <summary>Maximum number of pages open at the same time.</summary>
    /// <remarks>The next one is answered with 503.</remarks>
    /// <value>32.</value>
    public int LivePagesMax { get; set; } = 32;

    /// <summary>
    /// Maximum number of streams open at the same time, for all callers together: <c>/api/events</c>, <c>/api/subscribe</c>, <c>/api/state/events</c>, <c>/api/replay</c>, <c>/api/leases/hold</c>.
    /// </summary>
    /// <remarks>The next one is answered with 503. Each stream holds a connection and a queue of up to 4,096 events. Leave room in <see cref="ConnectionsMax"/> for other requests. Pages have a
    /// separate limit: <see cref="LivePagesMax"/>.</remarks>
    /// <value>128.</value>
    public int StreamsMax { get; set; } = 128;

    /// <summary>How long a caller may take to send the headers of a request: a second to ten minutes.</summary>
    /// <remarks>The connection is closed after that. Bodies must be sent, and answers read, at 240 bytes per second or more.</remarks>
    /// <value>10 seconds.</value>
    public TimeSpan HeadersTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a user stays signed in to the page: a minute to 30 days.</summary>
    /// <remarks>A restart of the node ends the session too.</remarks>
    /// <value>12 hours.</value>
    public TimeSpan SessionTime { get; set; } = TimeSpan.FromHours(12);

    /// <summary>Whether a token is required.</summary>
    internal bool HasToken => Token.Length > 0 || TokenFile.Length > 0;

    /// <summary>Whether HTTPS is served.</summary>
    internal bool HasTls => UseMeshCertificate || CertPath.Length > 0;

    /// <summary>Returns the errors in the options, by key.</summary>
    public static IEnumerable<(string Key, string Problem)> Problems(HttpOptions options)
    {
        if (options.Token.Length > 0 && options.TokenFile.Length > 0)
        {
            yield return (Key(nameof(Token)), $"and {Key(nameof(TokenFile))} are both set; use one of them");
        }

        if (options.Token.Length is > 0 and < TokenLengthMin || options.Token.Any(letter => letter is <= ' ' or > '~'))
        {
            yield return (Key(nameof(Token)), $"at least {TokenLengthMin} visible ASCII characters are required; `openssl rand -hex 32` creates a good token");
        }

        if (options.CertPath.Length > 0 != options.KeyPath.Length > 0)
        {
            yield return (Key(options.CertPath.Length > 0 ? nameof(KeyPath) : nameof(CertPath)), "is missing: HTTPS requires both a certificate and a key");
        }

        if (options is { UseMeshCertificate: true, CertPath.Length: > 0 })
        {
            yield return (Key(nameof(UseMeshCertificate)), $"and {Key(nameof(CertPath))} are both set; use one of them");
        }

        foreach (var (name, value) in new[]
        {
            (nameof(RequestBytesMax), options.RequestBytesMax), (nameof(RequestsPerSecond), options.RequestsPerSecond), (nameof(RequestBurst), options.RequestBurst),
            (nameof(ConnectionsMax), options.ConnectionsMax), (nameof(LivePagesMax), options.LivePagesMax), (nameof(StreamsMax), options.StreamsMax),
        })
        {
            if (value < 1)
            {
                yield return (Key(name), $"{value} is too low; the minimum is 1");
            }
        }

        if (options.HeadersTimeout < TimeSpan.FromSeconds(1) || options.HeadersTimeout > TimeSpan.FromMinutes(10))
        {
            yield return (Key(nameof(HeadersTimeout)), $"{options.HeadersTimeout} is out of range; use 1 second to 10 minutes");
        }

        if (options.SessionTime < TimeSpan.FromMinutes(1) || options.SessionTime > TimeSpan.FromDays(30))
        {
            yield return (Key(nameof(SessionTime)), $"{options.SessionTime} is out of range; use 1 minute to 30 days");
        }
    }

    /// <summary>Returns an error if the address can be reached from other machines but no token is set.</summary>
    internal IEnumerable<(string Key, string Problem)> ReachProblems(string address)
    {
        if (!HasToken && IPEndPoint.TryParse(address, out var http) && !IPAddress.IsLoopback(http.Address))
        {
            yield return (
                Key(nameof(Token)),
                $"is missing: Chirps:Silo:HttpAddress '{address}' can be reached from other machines, "
                    + $"so a token is required ({Key(nameof(Token))} or {Key(nameof(TokenFile))}), or an address on loopback");
        }
    }

    private static string Key(string name) => $"Chirps:{Name}:{name}";
}
