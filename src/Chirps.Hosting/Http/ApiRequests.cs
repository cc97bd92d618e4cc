using System.Text.Json.Serialization;
using Chirps.Node.Requests;

namespace Chirps.Hosting.Http;

/// <summary>A request body that can check itself.</summary>
internal interface ICheckedRequest
{
    /// <summary>Returns what is wrong with the request; <see langword="null"/> if it is valid.</summary>
    string? Problem();
}

/// <summary>The body of <c>/api/send</c>.</summary>
/// <param name="Target">The id of the receiving node.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Profile">The profile.</param>
/// <param name="Text">The payload as text. Alternative to <paramref name="Base64"/>.</param>
/// <param name="Base64">The payload as bytes.</param>
/// <param name="DeadlineMilliseconds">How long to wait for the result.</param>
/// <param name="NoWait">Whether to fail immediately instead of waiting.</param>
/// <param name="Lane">The lane of a Control message.</param>
/// <param name="MessageId">The id of the message. With it, the message can be sent again without a duplicate.</param>
/// <param name="Count">How often to send the message.</param>
/// <param name="Concurrency">The maximum number of concurrent sends.</param>
internal sealed record SendRequest(
    NodeId Target,
    string Topic = "",
    MessageProfile Profile = MessageProfile.Control,
    string? Text = null,
    string? Base64 = null,
    int? DeadlineMilliseconds = null,
    bool NoWait = false,
    int? Lane = null,
    Guid? MessageId = null,
    int Count = 1,
    int Concurrency = 64) : ICheckedRequest
{
    /// <summary>The error for an undefined profile. JSON can contain any number for an enumeration.</summary>
    internal static readonly string NoProfile = $"profile: must be one of {string.Join(", ", Enum.GetNames<MessageProfile>())}";

    private const int ConcurrencyMax = 1024;

    /// <summary>The headers. Omitted if there are none, because older nodes reject unknown fields.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MessageHeaders? Headers { get; init; }

    public string? Problem()
    {
        if (Target.Value is null)
        {
            return "target: a node id is required";
        }

        if (NameField.Problem("topic", Topic) is { } problem)
        {
            return problem;
        }

        if (!Enum.IsDefined(Profile))
        {
            return NoProfile;
        }

        if (PayloadFields.Problem(Text, Base64, Count) is { } payloadProblem)
        {
            return payloadProblem;
        }

        if (MessageId is not null && Count > 1)
        {
            return "messageId, count: a message with an id can be sent only once per request";
        }

        if (Lane is < 0 or > 15)
        {
            return "lane: must be 0 (urgent), 1 (bulk), or 2 and up (data)";
        }

        if (DeadlineMilliseconds is < 1 or > 600_000)
        {
            return "deadlineMilliseconds: must be 1 to 600000";
        }

        return Concurrency is < 1 or > ConcurrencyMax ? $"concurrency: must be 1 to {ConcurrencyMax}" : null;
    }

    public byte[] Bytes() => PayloadFields.Bytes(Text, Base64);

    public SendOptions Options() => new(DeadlineMilliseconds is { } milliseconds ? TimeSpan.FromMilliseconds(milliseconds) : null, NoWait, Lane, MessageId) { Headers = Headers };
}

/// <summary>The response of <c>/api/send</c>: the number of messages with each outcome, and the last receipt.</summary>
internal sealed record SendReply(IReadOnlyDictionary<string, int> Outcomes, SendReceipt? Receipt);

/// <summary>The body of <c>/api/broadcast</c> and <c>/api/emit</c>.</summary>
internal sealed record BroadcastRequest(string Topic = "", MessageProfile Profile = MessageProfile.Control, string Text = "") : ICheckedRequest
{
    /// <summary>The headers. Omitted if there are none, because older nodes reject unknown fields.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MessageHeaders? Headers { get; init; }

    public string? Problem()
    {
        if (!Enum.IsDefined(Profile))
        {
            return SendRequest.NoProfile;
        }

        return NameField.Problem("topic", Topic) ?? (Text is null ? "text: required" : null);
    }
}

/// <summary>The body of <c>/api/ask</c>.</summary>
internal sealed record AskRequest(string Topic = "", string Text = "", int? DeadlineMilliseconds = null) : ICheckedRequest
{
    /// <summary>The headers. Omitted if there are none, because older nodes reject unknown fields.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MessageHeaders? Headers { get; init; }

    public string? Problem()
    {
        if (NameField.Problem("topic", Topic, RequestFrame.TopicBytesMax) is { } problem)
        {
            return problem;
        }

        if (Text is null)
        {
            return "text: required";
        }

        return DeadlineMilliseconds is < 1 or > 600_000 ? "deadlineMilliseconds: must be 1 to 600000" : null;
    }

    public MeshRequestOptions Options() => new()
    {
        Deadline = DeadlineMilliseconds is { } milliseconds ? TimeSpan.FromMilliseconds(milliseconds) : null,
        Headers = Headers,
        HasAllHeaders = true,
    };
}

/// <summary>The reply of one member in the response of <c>/api/ask</c>.</summary>
/// <param name="From">The member.</param>
/// <param name="Text">The reply, if it is UTF-8.</param>
/// <param name="Base64">The reply; <see langword="null"/> if there is none.</param>
/// <param name="Failure">Why there is no reply.</param>
/// <param name="Error">The same as a message.</param>
internal sealed record AskReply(NodeId From, string? Text, string? Base64, MeshRequestFailure? Failure, string? Error)
{
    public static AskReply Of(MeshAnswer<byte[]> answer) => answer is { Problem: null, Value: { } value }
        ? new AskReply(answer.From, Utf8Text.Of(value), Convert.ToBase64String(value), null, null)
        : new AskReply(answer.From, null, null, answer.Problem?.Failure, answer.Problem?.Message);
}

/// <summary>The body of <c>/api/join</c>.</summary>
internal sealed record JoinRequest(IReadOnlyList<string> Seeds) : ICheckedRequest
{
    public string? Problem() => Seeds is not { Count: > 0 } || Seeds.Any(string.IsNullOrEmpty) ? "seeds: at least one host:port is required" : null;
}

/// <summary>The response of <c>/api/state</c>: the result of changing a key-value.</summary>
internal sealed record StateWritten(StateOutcome Outcome);

/// <summary>The body of <c>/api/state</c>.</summary>
/// <param name="Key">The key.</param>
/// <param name="Text">The value.</param>
/// <param name="TimeToLiveSeconds">When the key expires, in seconds; never if absent.</param>
internal sealed record StateRequest(string Key = "", string Text = "", double? TimeToLiveSeconds = null) : ICheckedRequest
{
    private const double SecondsMax = 365 * 24 * 3600;

    public string? Problem()
    {
        if (NameField.Problem("key", Key) is { } problem)
        {
            return problem;
        }

        if (Text is null)
        {
            return "text: required";
        }

        return TimeToLiveSeconds is not null and not (> 0 and <= SecondsMax) ? $"timeToLiveSeconds: must be more than 0 and at most {SecondsMax}" : null;
    }

    public TimeSpan? Lifetime() => TimeToLiveSeconds is { } seconds ? TimeSpan.FromSeconds(seconds) : null;
}
