using System.Net.Security;
using Chirps.Iggy.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Iggy.Client;

/// <summary>The server address, credentials, timeouts and limits of an Iggy client.</summary>
public sealed record IggyClientOptions
{
    /// <summary>The default port of Iggy servers.</summary>
    public const int DefaultPort = 8090;

    /// <summary>Host name or IP address of the server.</summary>
    /// <value>127.0.0.1 by default.</value>
    public string Host { get; init; } = "127.0.0.1";

    /// <summary>TCP port of the server.</summary>
    /// <value>8090 by default.</value>
    public int Port { get; init; } = DefaultPort;

    /// <summary>Additional servers of the same cluster, each <c>host:port</c>.</summary>
    /// <remarks>
    /// The first server that answers names all servers of its cluster, and the client connects to each of them. So this list is
    /// needed only while the first server is down at the start.
    /// </remarks>
    /// <value>None by default.</value>
    public IReadOnlyList<string> OtherServers { get; init; } = [];

    /// <summary>Whether the connection uses TLS.</summary>
    /// <value>Off by default.</value>
    public bool UseTls { get; init; }

    /// <summary>
    /// Creates the TLS settings of a connection: trusted certificates, client certificate, server name. Called for every
    /// connection, so that renewed certificates take effect.
    /// </summary>
    /// <value>None by default: the trust store of the platform, and <see cref="Host"/> as the server name.</value>
    public Func<SslClientAuthenticationOptions>? Tls { get; init; }

    /// <summary>The user name.</summary>
    /// <value>"iggy", the root user, by default.</value>
    public string User { get; init; } = "iggy";

    /// <summary>The password.</summary>
    /// <remarks>Passwords in a configuration file are easily exposed: prefer <see cref="PasswordFile"/> or <see cref="PasswordVariable"/>.</remarks>
    /// <value>None by default.</value>
    public string? Password { get; init; }

    /// <summary>A file that contains the password; trailing line breaks are ignored. Read at every login.</summary>
    /// <value>None by default.</value>
    public string? PasswordFile { get; init; }

    /// <summary>An environment variable that contains the password. Read at every login.</summary>
    /// <value>None by default.</value>
    public string? PasswordVariable { get; init; }

    /// <summary>A personal access token, used instead of user name and password.</summary>
    /// <value>None by default.</value>
    public string? Token { get; init; }

    /// <summary>A file that contains a personal access token, used instead of user name and password. Read at every login.</summary>
    /// <value>None by default.</value>
    public string? TokenFile { get; init; }

    /// <summary>An environment variable that contains a personal access token, used instead of user name and password. Read at every login.</summary>
    /// <value>None by default.</value>
    public string? TokenVariable { get; init; }

    /// <summary>The protocol of the server.</summary>
    /// <remarks>Detection uses a separate connection and takes up to <see cref="DetectionPatience"/> if the server does not respond.</remarks>
    /// <value>Detected when connecting, by default.</value>
    public IggyDialect Dialect { get; init; } = IggyDialect.Auto;

    /// <summary>How long to wait for the response to a VSR ping before the server counts as classic.</summary>
    /// <value>One second by default.</value>
    public TimeSpan DetectionPatience { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The protocol version offered to VSR servers: major, minor and patch in 12, 10 and 10 bits.</summary>
    /// <remarks>Servers accept few versions, often only one. If they reject this one, the client offers the newest that the server accepts.</remarks>
    /// <value>0.12.2, the newest supported version, by default.</value>
    public uint VsrProtocolVersion { get; init; } = Protocol.Dialects.VsrDialect.Newest;

    /// <summary>Timeout of connecting and of logging in, each.</summary>
    /// <value>Ten seconds by default.</value>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Timeout of a call, including the wait for a connection. The client disconnects from a server that sends nothing for this
    /// time while requests are outstanding.
    /// </summary>
    /// <value>30 seconds by default.</value>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Delay before the second connection attempt. It doubles with each further attempt and is randomly reduced by up to half.</summary>
    /// <value>100 milliseconds by default.</value>
    public TimeSpan ReconnectDelayMin { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>Maximum delay between connection attempts.</summary>
    /// <value>Five seconds by default.</value>
    public TimeSpan ReconnectDelayMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Interval between pings.</summary>
    /// <remarks>VSR servers disconnect clients after 36 seconds of silence. In a cluster, the interval is at most one second, because pings detect a frozen server.</remarks>
    /// <value>Five seconds by default; <see cref="Timeout.InfiniteTimeSpan"/> for never.</value>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Maximum number of outstanding calls; further calls wait.</summary>
    /// <value>1,024 by default.</value>
    public int OutstandingMax { get; init; } = 1024;

    /// <summary>Maximum number of bytes queued for sending; while it is exceeded, further calls wait.</summary>
    /// <value>8 MiB by default.</value>
    public int QueuedBytesMax { get; init; } = 8 * 1024 * 1024;

    /// <summary>Maximum size of a response, in bytes. A larger response ends the connection.</summary>
    /// <value>64 MiB by default.</value>
    public int ResponseBytesMax { get; init; } = IggyLimits.FrameBytesMax;

    /// <summary>Whether the client verifies the checksum of each polled message.</summary>
    /// <value>On by default.</value>
    public bool VerifyChecksums { get; init; } = true;

    /// <summary>The description of the client, sent at login.</summary>
    /// <value>"chirps" by default.</value>
    public string Context { get; init; } = "chirps";

    /// <summary>The clock.</summary>
    /// <value>The system's by default.</value>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Called after each login and each lost connection, on any thread. It must not block.</summary>
    /// <value>None by default.</value>
    public Action? ConnectionChanged { get; init; }

    /// <summary>Receives log messages about connections.</summary>
    /// <value>No logging by default.</value>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>The local address to connect from; <see langword="null"/> to let the system choose.</summary>
    internal System.Net.IPAddress? LocalAddress { get; init; }

    /// <summary>Opens a connection to a server in this process, instead of a socket. Returns <see langword="null"/> while that server does not run.</summary>
    internal Func<Stream?>? ConnectInProcess { get; init; }

    /// <summary>The name of this client in its <see cref="SearchOffset"/>, which no other running client has; <see langword="null"/> for a random one.</summary>
    internal string? SearchName { get; init; }

    /// <summary>Whether the server is an embedded one. It reports individual offsets if messages are not stored consecutively.</summary>
    internal bool IsEmbedded { get; init; }

    /// <summary>Gets the time since the connection was lost, and returns whether a planned stop may explain that. Warnings wait until it returns <see langword="false"/>.</summary>
    internal Func<TimeSpan, bool>? MayBePlannedOutage { get; init; }

    /// <summary>Called with the servers of the cluster, each <c>host:port</c>, whenever a server has listed them; with none for a standalone server. It must not throw.</summary>
    internal Action<string[]>? ServersListed { get; init; }

    /// <summary>
    /// Parses <c>iggy://user:password@host:port</c> or <c>iggy+tls://…</c>. Servers of a cluster are separated by commas:
    /// <c>host1:port,host2:port</c>.
    /// </summary>
    /// <param name="url">
    /// Only scheme and host are required; user name and password are percent-encoded. Query parameters:
    /// <c>dialect=auto|classic|vsr</c>, <c>password-file</c>, <c>password-env</c>, <c>token-file</c>, <c>token-env</c>,
    /// <c>ca-file</c> (PEM certificates to trust instead of the platform's).
    /// </param>
    /// <returns>Options with defaults for everything that the URL does not contain.</returns>
    /// <exception cref="FormatException">The URL is invalid. The message does not repeat it, because it may contain a password.</exception>
    public static IggyClientOptions FromUrl(string url) => IggyUrl.Parse(url);

    /// <summary>Returns scheme, host and port, without credentials.</summary>
    public override string ToString() => $"{(UseTls ? IggyUrl.TlsScheme : IggyUrl.PlainScheme)}://{Host}:{Port}";
}
