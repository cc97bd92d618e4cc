using System.Text.Json.Serialization;
using Chirps.Iggy.Durable;

namespace Chirps.Hosting.Http;

/// <summary>The body of <c>/api/publish</c>.</summary>
/// <param name="Channel">The channel.</param>
/// <param name="Text">The payload as text. Alternative to <paramref name="Base64"/>.</param>
/// <param name="Base64">The payload as bytes.</param>
/// <param name="Key">The ordering key.</param>
/// <param name="Topic">The topic; by default, the channel.</param>
/// <param name="Count">How often to publish the message.</param>
/// <param name="Concurrency">The maximum number of concurrent requests.</param>
/// <param name="MessageId">The id of the message. With it, the message can be published again without a duplicate.</param>
/// <param name="DeadlineMilliseconds">How long to wait for the result.</param>
internal sealed record PublishRequest(
    string Channel = "",
    string? Text = null,
    string? Base64 = null,
    string? Key = null,
    string? Topic = null,
    int Count = 1,
    int Concurrency = 64,
    Guid? MessageId = null,
    int? DeadlineMilliseconds = null) : ICheckedRequest
{
    private const int ConcurrencyMax = 1024;

    /// <summary>The headers. Omitted if there are none, because older nodes reject unknown fields.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MessageHeaders? Headers { get; init; }

    public string? Problem()
    {
        if (NameField.Problem("channel", Channel) is { } problem)
        {
            return problem;
        }

        if (PayloadFields.Problem(Text, Base64, Count) is { } payloadProblem)
        {
            return payloadProblem;
        }

        if (MessageId is not null && Count > 1)
        {
            return "messageId, count: a message with an id can be published only once per request";
        }

        if (DeadlineMilliseconds is < 1 or > 600_000)
        {
            return "deadlineMilliseconds: must be 1 to 600000";
        }

        return Concurrency is < 1 or > ConcurrencyMax ? $"concurrency: must be 1 to {ConcurrencyMax}" : null;
    }

    public byte[] Bytes() => PayloadFields.Bytes(Text, Base64);

    public PublishSettings Settings() => new(Key, Topic, MessageId, DeadlineMilliseconds is { } milliseconds ? TimeSpan.FromMilliseconds(milliseconds) : null) { Headers = Headers.ToBlock() };
}

/// <summary>The response of <c>/api/publish</c>: the number of messages with each outcome, and the last receipt.</summary>
internal sealed record PublishReply(IReadOnlyDictionary<string, int> Outcomes, ChannelReceipt? Receipt)
{
    /// <summary>Why the server did not store the last message.</summary>
    public string? Problem { get; init; }
}
