namespace Chirps.Node;

/// <summary>Section <c>Chirps:Backends:Postgres</c>: durable messages in PostgreSQL, with the package <c>Chirps.Postgres</c>.</summary>
public sealed class PostgresOptions
{
    /// <summary>The database: <c>Host=db1,db2;Database=shop;Username=app;Password=…</c>, or <c>postgres://app:password@db1,db2/shop</c>.</summary>
    /// <remarks>List the primary and its standbys, or one name that follows the primary. An application also calls <c>AddChirpsPostgres()</c>.</remarks>
    /// <value>Empty by default.</value>
    [Secret]
    public string ConnectionString { get; set; } = "";

    /// <summary>The schema of Chirps' tables.</summary>
    /// <remarks>Several clusters can share one.</remarks>
    /// <value><c>chirps</c> by default; up to 63 letters, digits, underscores and hyphens of ASCII.</value>
    public string Schema { get; set; } = "chirps";

    /// <summary>The maximum number of connections of a node.</summary>
    /// <remarks>An idle node has two. More connections commit to more partitions at once.</remarks>
    /// <value>8 by default; 3 to 100.</value>
    [Between(3, 100)]
    public int ConnectionsMax { get; set; } = 8;

    /// <summary>How long a statement or a login may take before the node looks for another primary.</summary>
    /// <remarks>A shorter time leaves a frozen server sooner. A longer one tolerates a slow server.</remarks>
    /// <value>5 seconds by default; 100 milliseconds to 10 minutes.</value>
    [Between("100ms", "10m")]
    public TimeSpan ServerTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>How long <c>TryMarkHandledAsync</c> remembers a message.</summary>
    /// <remarks>A message that is delivered again after that time is handled again.</remarks>
    /// <value>7 days by default; 1 second to 36,500 days.</value>
    [Between("1s", "36500d"), Retention]
    public TimeSpan KeepHandled { get; set; } = TimeSpan.FromDays(7);

    /// <summary>The number of partitions of a new channel.</summary>
    /// <value>Not set by default; 1 to 1,000.</value>
    [Between(1, 1000)]
    public int? Partitions { get; set; }

    /// <summary>How long stored messages are kept. Without one, they fill the database.</summary>
    /// <value>Not set by default; up to 36,500 days.</value>
    [Between("0ms", "36500d"), Retention]
    public TimeSpan? Retention { get; set; }

    /// <summary>How long unread messages wait for a node that is gone.</summary>
    /// <value>Not set by default; up to 36,500 days.</value>
    [Between("0ms", "36500d"), Retention]
    public TimeSpan? DeleteInboxesAfter { get; set; }

    /// <summary>Whether a new node gets only the broadcasts since its first start.</summary>
    /// <value>Not set by default.</value>
    public bool? SkipEarlierBroadcasts { get; set; }

    /// <summary>How long a Durable send waits for its result.</summary>
    /// <value>Not set by default; 1 millisecond to 1 day.</value>
    [Between("1ms", "1d")]
    public TimeSpan? SendTimeout { get; set; }

    /// <summary>How long a member of a group keeps its partitions without reaching the database.</summary>
    /// <value>Not set by default; 1 second to 1 hour.</value>
    [Between("1s", "1h")]
    public TimeSpan? ClaimTimeout { get; set; }

    /// <summary>The number of messages that the outbox holds.</summary>
    /// <value>Not set by default; up to 10,000,000.</value>
    [Between(0, 10_000_000)]
    public int? OutboxMessages { get; set; }

    /// <summary>The number of bytes that the outbox holds.</summary>
    /// <value>Not set by default; up to 2 GiB.</value>
    [Between(0, int.MaxValue)]
    public int? OutboxBytes { get; set; }

    /// <summary>Whether the node's channels are in PostgreSQL. The connection string does not tell, because the application can pass a data source.</summary>
    internal bool IsUsed { get; private set; }

    /// <summary>Whether the application has chosen PostgreSQL, but runs in a test that has named no database.</summary>
    internal bool IsIgnoredByTest { get; set; }

    internal static bool IsSchemaName(string name) => name.Length is > 0 and <= 63 && name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '_' or '-');

    /// <summary>Returns the key in this section for one in that of Iggy.</summary>
    internal static string KeyInPlaceOf(string key) => key.Replace("Backends:Iggy:", "Backends:Postgres:", StringComparison.Ordinal);

    /// <summary>Whether the node uses this section, and an option is not set only in that of Iggy.</summary>
    internal bool Decides(string option, IggyOptions common)
    {
        if (!IsUsed || typeof(PostgresOptions).GetProperty(option) is not { } own || typeof(IggyOptions).GetProperty(option) is not { } other)
        {
            return false;
        }

        return own.GetValue(this) is not null || Equals(other.GetValue(common), other.GetValue(new IggyOptions()));
    }

    /// <summary>Makes this the store of a node. All stores read their common options from the section of Iggy.</summary>
    internal void Use(IggyOptions common)
    {
        IsUsed = true;
        common.Partitions = Partitions ?? common.Partitions;
        common.Retention = Retention ?? common.Retention;
        common.DeleteInboxesAfter = DeleteInboxesAfter ?? common.DeleteInboxesAfter;
        common.SkipEarlierBroadcasts = SkipEarlierBroadcasts ?? common.SkipEarlierBroadcasts;
        common.SendTimeout = SendTimeout ?? common.SendTimeout;
        common.ClaimTimeout = ClaimTimeout ?? common.ClaimTimeout;
        common.OutboxMessages = OutboxMessages ?? common.OutboxMessages;
        common.OutboxBytes = OutboxBytes ?? common.OutboxBytes;
    }
}
