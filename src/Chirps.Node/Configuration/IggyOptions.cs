using System.Globalization;

namespace Chirps.Node;

/// <summary>Section <c>Chirps:Backends:Iggy</c>: where durable messages are stored.</summary>
public sealed class IggyOptions
{
    /// <summary>The name of the backend in the routes.</summary>
    public const string BackendName = "iggy";

    internal const int PartitionsMax = 1000;

    internal const int DefaultSegmentBytes = 64 * 1024 * 1024;

    /// <summary>The URL of the Iggy server: <c>iggy://user:password@host:8090</c>, or <c>iggy+tls://…</c> for TLS. Servers of a cluster are separated by commas.</summary>
    /// <remarks><c>?password-file=…</c> or <c>?password-env=…</c> keeps the password out of the URL. If empty, one node hosts an embedded server for all: the one that was started
    /// without seeds, or the first seed if all nodes have the same seeds. If its disk is temporary, a lasting member hosts instead. The messages are lost with the disk of the host.</remarks>
    /// <value>Empty by default: an embedded server.</value>
    [Secret]
    public string Url { get; set; } = "";

    /// <summary>The protocol of the server at <see cref="Url"/>: <c>Auto</c>, <c>Classic</c> (0.7, 0.8) or <c>Vsr</c> (0.9, 0.10).</summary>
    /// <remarks><c>Auto</c> detects it when connecting. A dialect in the URL takes precedence.</remarks>
    /// <value><c>Auto</c> by default.</value>
    public IggyProtocol Dialect { get; set; }

    /// <summary>The Iggy stream that holds the channels of this cluster.</summary>
    /// <remarks>If empty, it has the name of the cluster.</remarks>
    /// <value>Empty by default; up to 255 bytes.</value>
    public string Stream { get; set; } = "";

    /// <summary>The number of partitions of a new channel.</summary>
    /// <remarks>More partitions spread the load, but then only messages with equal ordering keys keep their order.</remarks>
    /// <value>4 by default; 1 to 1,000.</value>
    [Between(1, PartitionsMax)]
    public int Partitions { get; set; } = 4;

    /// <summary>The number of partitions of single new channels, as <c>orders=16</c>.</summary>
    /// <remarks>The node that uses a channel first creates it, so set this on all. For a channel that exists, run <c>chirps channels orders --partitions 16</c>.</remarks>
    /// <value>None by default.</value>
    public IList<string> ChannelPartitions { get; set; } = [];

    /// <summary>On how many servers of an Iggy 0.10 cluster a new channel is stored. 0 stores it on all.</summary>
    /// <remarks>Use 3 in a larger cluster. With 1 or 2, a partition is unavailable while one of its servers is down. With more than the cluster has servers, messages to new channels wait
    /// in the outbox. Existing channels keep their number, and other servers ignore it.</remarks>
    /// <value>0 by default; up to 32.</value>
    [Between(0, 32)]
    public int Copies { get; set; }

    /// <summary>How long stored messages are kept at least. Afterward they may be deleted, processed or not. 0 keeps them forever.</summary>
    /// <remarks>Set a time if the disk of the server could fill up. It applies to channels that nodes create, and to the existing channels of broadcasts and of this node's inbox. Use
    /// the same value on all nodes. A node that was offline for longer misses messages, and reports it. Until a node has connected to the server once, its inbox has
    /// the retention of the first sender.</remarks>
    /// <value>0 by default; up to 36,500 days.</value>
    [Between("0ms", "36500d"), Retention]
    public TimeSpan Retention { get; set; }

    /// <summary>The size of the files in which a new channel with a retention is stored. Only whole files are deleted.</summary>
    /// <remarks>Each partition can keep this much of expired messages. An Iggy cluster cannot move a partition with very many files, so choose more for large channels. Existing channels keep
    /// their size, Iggy 0.8 ignores it, and the embedded server uses at most 256 MiB.</remarks>
    /// <value>64 MiB by default; 1 MiB to 1 GiB.</value>
    [Between(1 << 20, 1 << 30)]
    public int SegmentBytes { get; set; } = DefaultSegmentBytes;

    /// <summary>Whether this node may host the embedded server if there is no <see cref="Url"/>.</summary>
    /// <remarks>Set <c>false</c> on nodes whose disk is too small or too slow.</remarks>
    /// <value><c>true</c> by default.</value>
    public bool Host { get; set; } = true;

    /// <summary>Embedded server: when a message counts as stored.</summary>
    /// <remarks><c>Fsync</c>: once it is on stable storage. <c>Interval</c> and <c>None</c> are faster, but the last confirmed messages are lost if the machine loses power.</remarks>
    /// <value><c>Fsync</c> by default.</value>
    public IggyDurability Durability { get; set; }

    /// <summary>Embedded server: for how many of a partition's newest messages it recognizes a repeated send.</summary>
    /// <remarks>
    /// Each takes 36 bytes of memory, so a busy partition takes 2.3 MiB by default.
    /// With a smaller number, a send whose answer was lost is stored twice if that many other messages arrive before it is repeated.
    /// </remarks>
    /// <value>65,536 by default; 1,024 to 1,048,576.</value>
    [Between(1024, 1 << 20)]
    public int DeduplicationWindow { get; set; } = 65_536;

    /// <summary>Embedded server: its data directory.</summary>
    /// <remarks>If empty, it is <c>iggy/&lt;node&gt;</c> in the node's data directory.</remarks>
    /// <value>Empty by default.</value>
    public string DataDirectory { get; set; } = "";

    /// <summary>Embedded server: its TCP port, on the address of the mesh. 0 shares the TCP port of the mesh.</summary>
    /// <remarks>With the shared port, a firewall needs to open only one number. If the mesh of the node has no TCP port, 0 selects a free one.</remarks>
    /// <value>0 by default; up to 65535.</value>
    [Between(0, 65535)]
    public int Port { get; set; }

    /// <summary>How long unread messages wait for a node that is gone, before its inbox is deleted. 0 keeps them forever.</summary>
    /// <remarks>
    /// Set a time if nodes get a new name at each start.
    /// An inbox without unread messages is always deleted an hour after its node has gone, with the position of that node in the broadcasts. The next message creates it again.
    /// </remarks>
    /// <value>0 by default; up to 36,500 days.</value>
    [Between("0ms", "36500d"), Retention]
    public TimeSpan DeleteInboxesAfter { get; set; }

    /// <summary>Whether a new node gets only the durable broadcasts that were sent since it first started.</summary>
    /// <remarks>Set <c>true</c> if nodes get a new name at each start. Otherwise each of them reads all stored broadcasts, also those of topics that it does not subscribe to.
    /// A node that returns under its name still gets what it has missed.</remarks>
    /// <value><c>false</c> by default.</value>
    public bool SkipEarlierBroadcasts { get; set; }

    /// <summary>How long a Durable send waits for the server's answer if the caller sets no deadline.</summary>
    /// <remarks>After that, the outcome is <c>Unknown</c>. A longer time tolerates a slower server, a shorter one reports problems sooner. The first message
    /// waits up to 10 s longer while the embedded server starts.</remarks>
    /// <value>5 seconds by default; 1 millisecond to 1 day.</value>
    [Between("1ms", "1d")]
    public TimeSpan SendTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>How often a node asks the server for new messages.</summary>
    /// <remarks>Nodes announce the messages that they store, so those are read at once. After a second without an announcement, a node asks ten times less often, so messages of other
    /// programs are read within ten times this interval. A shorter interval reads them sooner, and costs more requests.</remarks>
    /// <value>20 milliseconds by default; 1 millisecond to 1 day.</value>
    [Between("1ms", "1d")]
    public TimeSpan PollInterval { get; set; } = TimeSpan.FromMilliseconds(20);

    /// <summary>How long a member of a group keeps its partitions without reaching the server.</summary>
    /// <remarks>Handlers are canceled when their node has not reached the server for three quarters of this time. A longer time bridges pauses, such as the election in an Iggy cluster, and
    /// delays the takeover after a crash. Nodes may have different values.</remarks>
    /// <value>4 seconds by default; 1 second to 1 hour.</value>
    [Between("1s", "1h")]
    public TimeSpan ClaimTimeout { get; set; } = TimeSpan.FromSeconds(4);

    /// <summary>How subscribers of durable Orleans streams are retried.</summary>
    public StreamRetryOptions StreamRetry { get; set; } = new();

    /// <summary>The number of messages that the outbox holds while the server cannot be reached.</summary>
    /// <remarks>Further ones are rejected with <c>OutboxFull</c>. A higher limit bridges longer outages.</remarks>
    /// <value>100,000 by default; up to 10,000,000.</value>
    [Between(0, 10_000_000)]
    public int OutboxMessages { get; set; } = 100_000;

    /// <summary>The number of bytes that the outbox holds on disk while the server cannot be reached.</summary>
    /// <remarks>Messages that do not fit are rejected with <c>OutboxFull</c>. A higher limit bridges longer outages, and uses more disk space.</remarks>
    /// <value>256 MiB by default; up to 2 GiB.</value>
    [Between(0, int.MaxValue)]
    public int OutboxBytes { get; set; } = 256 * 1024 * 1024;

    /// <summary>Parses an entry of <see cref="ChannelPartitions"/>; <see langword="null"/> if it is not valid.</summary>
    internal static (string Channel, int Count)? ParsePartitions(string entry)
    {
        var sign = entry.LastIndexOf('=');
        return sign > 0 && int.TryParse(entry.AsSpan(sign + 1), CultureInfo.InvariantCulture, out var count) && count is >= 1 and <= PartitionsMax ? (entry[..sign].Trim(), count) : null;
    }

    /// <summary>Returns the number of partitions with which a channel is created.</summary>
    internal int PartitionsOf(string channel) => ChannelPartitions.Select(ParsePartitions).LastOrDefault(entry => entry?.Channel == channel)?.Count ?? Partitions;
}

/// <summary>Section <c>Chirps:Backends:Iggy:StreamRetry</c>: how a message of a durable Orleans stream is retried after its handler has thrown.</summary>
public sealed class StreamRetryOptions
{
    /// <summary>The pause after the first failure.</summary>
    /// <remarks>Each further pause is about twice as long.</remarks>
    /// <value>100 milliseconds by default; up to 1 day.</value>
    [Between("0ms", "1d")]
    public TimeSpan FirstPause { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The longest pause between two attempts.</summary>
    /// <remarks>A shorter one continues sooner after an outage, and costs more attempts.</remarks>
    /// <value>30 seconds by default; up to 1 day.</value>
    [Between("0ms", "1d")]
    public TimeSpan LongestPause { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a message is retried before it becomes a dead letter.</summary>
    /// <remarks>Later messages of the subscription wait in that time. Choose more than the outages that you expect.</remarks>
    /// <value>10 minutes by default; up to 20 days.</value>
    [Between("0ms", "20d")]
    public TimeSpan Duration { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>The number of attempts after which a message becomes a dead letter. 0 sets no limit.</summary>
    /// <remarks>It applies besides the duration.</remarks>
    /// <value>0 by default; up to 1,000,000.</value>
    [Between(0, 1_000_000)]
    public int AttemptsMax { get; set; }
}

/// <summary>The protocol of an Iggy server.</summary>
public enum IggyProtocol
{
    /// <summary>Detected when connecting.</summary>
    Auto,

    /// <summary>Iggy 0.7 and 0.8.</summary>
    Classic,

    /// <summary>Iggy 0.9 and 0.10.</summary>
    Vsr,
}

/// <summary>When the embedded server confirms a message.</summary>
public enum IggyDurability
{
    /// <summary>When the message is on stable storage.</summary>
    Fsync,

    /// <summary>When the operating system has the message. It is on stable storage within a second.</summary>
    Interval,

    /// <summary>When the operating system has the message.</summary>
    None,
}
