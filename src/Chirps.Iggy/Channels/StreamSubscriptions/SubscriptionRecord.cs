namespace Chirps.Channels.StreamSubscriptions;

/// <summary>A fact about the subscribers of a stream provider. Of the records with one stream and id, the highest version applies, so they can be merged in any order.</summary>
/// <param name="Stream">The namespace, a slash and the key of a stream; empty for a class.</param>
/// <param name="Id">Identifies the fact within its stream.</param>
internal abstract record SubscriptionRecord(string Stream, Guid Id)
{
    /// <summary>The time of the change in ticks, unless that would not exceed the former version. If it is 0, the log sets it.</summary>
    public long Version { get; init; }

    public EndedRecord End() => new(Stream, Id);
}

/// <summary>Replaces a record that no longer applies.</summary>
internal sealed record EndedRecord(string Stream, Guid Id) : SubscriptionRecord(Stream, Id);

/// <summary>An explicit subscription, of the grain or client with a class and a key.</summary>
internal sealed record ExplicitRecord(string Stream, Guid Id, string Class, byte[] Key, string Cluster) : SubscriptionRecord(Stream, Id)
{
    /// <summary>When the silos of the cluster that made it had last started from none.</summary>
    public long Run { get; init; }

    /// <summary>The first of the subscriptions that it continues, or its own id.</summary>
    public Guid Origin { get; init; } = Id;

    /// <summary>The sequence number and time of the last message before it; zeros if there was none, or that is unknown.</summary>
    public (long Sequence, long Ticks) After { get; init; }

    public string Filter { get; init; } = "";

    /// <summary>The bytes of the stream's id, if its text is ambiguous.</summary>
    public byte[] ExactStream { get; init; } = [];

    /// <summary>Whether a client has made it again after it was lost.</summary>
    public bool IsRenewed { get; init; }

    /// <summary>Whether it was made with a persistent <c>PubSubStore</c>, which then decides whether it exists.</summary>
    public bool IsInOwnStore { get; init; }
}

/// <summary>A class of subscribers that a cluster has, or had. Its bindings describe its implicit subscriptions, one property on each line.</summary>
internal sealed record ClassRecord(Guid Id, string Class, string Bindings, string Cluster) : SubscriptionRecord(NoStream, Id)
{
    public const string NoStream = "";

    public DateTimeOffset? AbsentSince { get; init; }
}

/// <summary>A subscriber needs the events from a sequence number and index on, unless the group has passed the message at an offset. It has rewound, or is ahead.</summary>
internal sealed record PositionRecord(string Stream, Guid Id, long Sequence, int Index, ulong Until) : SubscriptionRecord(Stream, Id);

/// <summary>A record of a later release, which is kept for it.</summary>
internal sealed record UnknownRecord(string Stream, Guid Id, byte Kind, byte[] Body) : SubscriptionRecord(Stream, Id);
