using System.Text.Json.Serialization;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;

namespace Chirps.Hosting.Http;

/// <summary>The response of <c>/api/channels</c>.</summary>
internal sealed record ChannelsReply(ServerReply Server, OutboxReply Outbox, IReadOnlyList<ChannelReport> Channels);

/// <summary>The durable server.</summary>
internal sealed record ServerReply(bool Connected, string? Url, string? Host, string Stream, string? Problem = null, string? Caveat = null)
{
    public bool IsPostgres { get; init; }

    public static ServerReply Of(DurableStatus status)
        => new(status.IsConnected, status.Address, status.Host.IsDefault ? null : status.Host.ToString(), status.Stream, status.Problem, status.Caveat)
        {
            IsPostgres = status.IsPostgres,
        };
}

/// <summary>The messages that wait for the server on the node's disk.</summary>
internal sealed record OutboxReply(int Messages, long Bytes, int MessagesMax, long BytesMax)
{
    /// <summary>The number of rejected messages that are kept as files.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Refused { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? RefusedDirectory { get; init; }

    public static OutboxReply Of(OutboxReport report)
        => new(report.Messages, report.Bytes, report.MessagesMax, report.BytesMax) { Refused = report.Refused, RefusedDirectory = report.RefusedDirectory };
}

/// <summary>The response of <c>/api/lag</c>.</summary>
internal sealed record LagReply(string Channel, IReadOnlyList<ConsumerLagReply> Consumers);

/// <summary>The progress of one consumer.</summary>
internal sealed record ConsumerLagReply(string Consumer, bool Group, ulong Lag, IReadOnlyList<PartitionLag> Partitions)
{
    public bool Paused { get; init; }

    public DateTimeOffset? OldestStoredAt { get; init; }

    public static ConsumerLagReply Of(ConsumerLag lag)
        => new(lag.Consumer, lag.IsGroup, lag.Lag, lag.Partitions) { Paused = lag.IsPaused, OldestStoredAt = lag.OldestStoredAt };
}

/// <summary>The response of <c>/api/subscriptions/retire</c>.</summary>
internal sealed record RetireReply(int EndedSubscriptions);

/// <summary>The response of <c>/api/groups/pause</c>.</summary>
/// <param name="HandlersEnded">Whether no handler is running.</param>
internal sealed record PauseReply(bool HandlersEnded);

/// <summary>The response of <c>/api/channels/resend</c>.</summary>
/// <param name="Messages">The number of resent dead letters.</param>
internal sealed record ResendReply(int Messages);

/// <summary>The response of <c>/api/channels/retain</c>, which has no body unless there are warnings.</summary>
internal sealed record RetainReply(IReadOnlyList<string> Warnings);

/// <summary>A line of <c>/api/replay</c>. Exactly one property is set.</summary>
internal sealed record ReplayLine
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public object? Subscribed { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ReplayMessage? Message { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public GapReply? Gap { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ReplayEnd? End { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Error { get; init; }

    public static ReplayLine Of(ReplayItem item) => item.Gap is { } gap
        ? new ReplayLine { Gap = new GapReply(item.Partition, gap.Wanted, gap.First, gap.Next) }
        : new ReplayLine { Message = ReplayMessage.Of(item) };

    /// <summary>Returns the type and the data of the line as a server-sent event.</summary>
    public (string Kind, object Data) Event() => this switch
    {
        { Message: { } message } => ("message", message),
        { Gap: { } gap } => ("gap", gap),
        { End: { } end } => ("end", end),
        { Error: { } error } => ("error", new { error }),
        _ => (StreamEndpoints.SubscribedEvent, new { }),
    };
}

/// <summary>A replayed message. The payload is always included as Base64, and as text if it is UTF-8. Messages of other programs have only position, payload and headers.</summary>
internal sealed record ReplayMessage(
    int Partition,
    ulong Offset,
    DateTimeOffset StoredAt,
    string? From,
    string? Topic,
    string? Key,
    Guid? MessageId,
    [property: JsonPropertyName(PayloadJson.Base64Field)] ReadOnlyMemory<byte> Payload,
    string? Text = null) : IPayloadReply
{
    /// <summary>The headers of the message, or the user headers of one that another program stored.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<KeyValuePair<string, string>>? Headers { get; init; }

    /// <summary>Why the message is a dead letter, and its origin.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DeadLetterHeaders? Dead { get; init; }

    public static ReplayMessage Of(ReplayItem item) => new(
        item.Partition,
        item.Offset,
        item.StoredAt,
        item.Header?.Sender.ToString(),
        item.Header?.Topic,
        item.Header?.OrderingKey,
        item.Header?.MessageId,
        item.Payload)
    {
        Dead = item.Dead,
        Headers = HeadersOf(item) is { Count: > 0 } headers ? headers : null,
    };

    public object WithoutPayload() => this with { Payload = default };

    private static IReadOnlyList<KeyValuePair<string, string>> HeadersOf(ReplayItem item) => item.Header is { } header ? HeaderBlock.Decode(header.Headers) : item.ForeignHeaders;
}

/// <summary>Messages that no longer exist. The replay continues with those from First up to but not including Next.</summary>
internal sealed record GapReply(int Partition, ulong Wanted, ulong First, ulong Next);

/// <summary>The end of a replay that was read completely.</summary>
internal sealed record ReplayEnd(long Messages);
