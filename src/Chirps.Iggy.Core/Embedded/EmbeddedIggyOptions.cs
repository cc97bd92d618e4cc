using System.Net;
using System.Net.Security;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Embedded;

/// <summary>The settings of an embedded server.</summary>
public sealed record EmbeddedIggyOptions
{
    /// <summary>The endpoint to listen on; port 0 selects a free port.</summary>
    /// <value>127.0.0.1:8090, the default of Iggy.</value>
    public IPEndPoint Endpoint { get; init; } = new(IPAddress.Loopback, 8090);

    /// <summary>The data directory. The server locks it, because only one server can use it at a time.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>When the server confirms a send.</summary>
    /// <value>After the messages are on stable storage.</value>
    public Durability Durability { get; init; } = Durability.Fsync;

    /// <summary>How often messages are synced to stable storage with <see cref="Durability.Interval"/>.</summary>
    /// <value>One second.</value>
    public TimeSpan SyncInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Name of the root user.</summary>
    /// <value>iggy, the default of Iggy.</value>
    public string User { get; init; } = "iggy";

    /// <summary>The root user's password, 3 to 100 bytes.</summary>
    public required string Password { get; init; }

    /// <summary>
    /// Creates the TLS settings of a connection: the server certificate, and whether and how clients are authenticated. Called
    /// for every connection, so that renewed certificates take effect.
    /// </summary>
    /// <value>None: plain TCP.</value>
    public Func<SslServerAuthenticationOptions>? Tls { get; init; }

    /// <summary>What belongs to single nodes of a mesh; <see langword="null"/> if every client may change everything.</summary>
    internal IOwnership? Ownership { get; init; }

    /// <summary>A topic in which running clients keep renewing a state. Its messages do not wake the clients that wait for any change, and expire only while newer ones arrive.</summary>
    internal string? RenewalTopic { get; init; }

    /// <summary>
    /// Maximum number of connections with a login; further ones are closed immediately. Connections without a login have a
    /// separate limit of an eighth of this number, at which a new one replaces an old one.
    /// </summary>
    /// <value>1024.</value>
    public int ConnectionsMax { get; init; } = 1024;

    /// <summary>How long a connection may stay open without a login, including the TLS handshake.</summary>
    /// <value>10 seconds.</value>
    public TimeSpan LoginTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a client may take to finish a request that it has started to send, and to receive a response.</summary>
    /// <value>30 seconds.</value>
    public TimeSpan TransferTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Maximum size of a request body, in bytes.</summary>
    /// <value>64 MiB plus room for the headers of one message of that size.</value>
    public int RequestBytesMax { get; init; } = (64 * 1024 * 1024) + (128 * 1024);

    /// <summary>Maximum size of the messages in a poll response, in bytes. A single message may exceed it.</summary>
    /// <value>4 MiB.</value>
    public int PollBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>Maximum memory for the requests and responses of all connections, in bytes. Requests that exceed it wait.</summary>
    /// <remarks>Limited to an eighth of the memory available to the process.</remarks>
    /// <value>256 MiB.</value>
    public long MemoryBytesMax { get; init; } = 256L * 1024 * 1024;

    /// <summary>Size at which a segment file is closed, in bytes.</summary>
    /// <remarks>Retention deletes whole segments.</remarks>
    /// <value>256 MiB.</value>
    public long SegmentBytes { get; init; } = 256L * 1024 * 1024;

    /// <summary>
    /// Number of newest messages in each partition whose ids are remembered. A Chirps message with a remembered id is confirmed,
    /// but not stored again. With 0, all messages are stored, as in Iggy.
    /// </summary>
    /// <remarks>
    /// Deduplication makes it safe to repeat a send whose response was lost. It applies only to messages with the header
    /// <c>chirps.id</c>: other clients may send the same message object twice and mean two messages.
    /// </remarks>
    /// <value>65,536.</value>
    public int DeduplicationWindow { get; init; } = 65_536;

    /// <summary>How often retention is applied and the logs of the catalog and of stored offsets are compacted.</summary>
    /// <value>One minute.</value>
    public TimeSpan MaintenanceInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long a stop waits for running requests before it closes their connections.</summary>
    /// <value>5 seconds.</value>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(5);
}
