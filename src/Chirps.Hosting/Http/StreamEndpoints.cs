using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using Chirps.Node;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting.Http;

/// <summary>
/// Live events as server-sent events: <c>/api/events</c> (membership) and <c>/api/subscribe?topic=</c> (messages, or
/// with <c>counts=true</c> their number by sender; with <c>matching=true</c> the topic is a pattern). Each reader has its own bounded queue.
/// </summary>
internal static class StreamEndpoints
{
    /// <summary>The type of the first event. The subscription is active, and no later event is missed.</summary>
    public const string SubscribedEvent = "subscribed";

    /// <summary>The type of the last event for a reader that was too slow.</summary>
    public const string ErrorEvent = "error";

    private static readonly TimeSpan _countsPeriod = TimeSpan.FromMilliseconds(100);

    private static SseItem<object> TooSlow => new(new { error = "this reader is too slow: its queue is full, and further events are lost" }, ErrorEvent);

    private static SseItem<object> Subscribed => new(new { }, SubscribedEvent);

    public static void MapStreams(this IEndpointRouteBuilder routes)
    {
        routes.MapGet("/events", (HttpContext context, ILiveSource source, CancellationToken cancellationToken)
            => TypedResults.ServerSentEvents(Events(StreamLimit.Of(context), source, cancellationToken))).AsStream();
        routes.MapGet("/subscribe", Subscribe).AsStream();
    }

    private static IResult Subscribe(
        HttpContext context,
        string topic,
        ILiveSource source,
        IOptions<JsonOptions> json,
        CancellationToken cancellationToken,
        bool counts = false,
        bool matching = false,
        bool text = true)
    {
        if (NameField.Problem("topic", topic) is { } error)
        {
            return Results.BadRequest(new { error });
        }

        Func<Action<MeshMessage>, Task<IAsyncDisposable>> subscribe = take => source.SubscribeAsync(topic, take);
        if (matching)
        {
            // Throws before the response begins. Orleans streams have no patterns, so a silo also reads from its node.
            _ = Topics.ParsePattern(topic);
            subscribe = take => new NodeSource(context.RequestServices).SubscribeMatchingAsync(topic, take);
        }

        return counts
            ? TypedResults.ServerSentEvents(Counts(subscribe, cancellationToken))
            : new MessageStream(Messages(StreamLimit.Of(context), subscribe, cancellationToken), json.Value.SerializerOptions) { HasText = text };
    }

    private static async IAsyncEnumerable<SseItem<object>> Events(StreamLimit streams, ILiveSource source, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var one in Read<MembershipEvent>(streams, source.WatchMembershipAsync, static _ => 0, cancellationToken))
        {
            yield return one is null ? Subscribed : new SseItem<object>(EventReply.Of(one), "membership");
        }

        yield return TooSlow;
    }

    private static async IAsyncEnumerable<SseItem<object>> Messages(
        StreamLimit streams,
        Func<Action<MeshMessage>, Task<IAsyncDisposable>> subscribe,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var one in Read<MeshMessage>(streams, subscribe, ContractMapping.CountBytes, cancellationToken))
        {
            yield return one is null ? Subscribed : new SseItem<object>(MessageReply.Of(one), "message");
        }

        yield return TooSlow;
    }

    /// <summary>Yields <see langword="null"/> when the subscription is active, and then the events. Ends when the queue of the reader is full, so that a slow one delays no others.</summary>
    private static async IAsyncEnumerable<T?> Read<T>(
        StreamLimit streams,
        Func<Action<T>, Task<IAsyncDisposable>> subscribe,
        Func<T, int> bytesOf,
        [EnumeratorCancellation] CancellationToken cancellationToken)
        where T : class
    {
        var queue = new ReaderQueue<T>(bytesOf, () => streams.Share, isFirst => streams.CountDropped(typeof(T) == typeof(MeshMessage) ? "/api/subscribe" : "/api/events", isFirst));
        await using var subscription = await subscribe(queue.Add);
        yield return null;
        await foreach (var item in queue.ReadAsync(cancellationToken))
        {
            yield return item;
        }
    }

    private static async IAsyncEnumerable<SseItem<IReadOnlyList<CountReply>>> Counts(
        Func<Action<MeshMessage>, Task<IAsyncDisposable>> subscribe,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var counts = new Dictionary<(NodeId From, MessageProfile Profile), long>();
        await using var subscription = await subscribe(message =>
        {
            lock (counts)
            {
                counts[(message.From, message.Profile)] = counts.GetValueOrDefault((message.From, message.Profile)) + 1;
            }
        });
        using var timer = new PeriodicTimer(_countsPeriod);
        do
        {
            List<CountReply> now;
            lock (counts)
            {
                now = [.. counts.Select(one => new CountReply(one.Key.From, one.Key.Profile, one.Value))];
            }

            yield return new SseItem<IReadOnlyList<CountReply>>(now, "counts");
        }
        while (await timer.WaitForNextTickAsync(cancellationToken));
    }
}

/// <summary>A message. The payload is always included as Base64, and as text if it is UTF-8.</summary>
internal sealed record MessageReply(
    NodeId From,
    string Topic,
    MessageProfile Profile,
    Guid MessageId,
    [property: JsonPropertyName(PayloadJson.Base64Field)] ReadOnlyMemory<byte> Payload,
    string? Text = null) : IPayloadReply
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MessageHeaders? Headers { get; init; }

    public static MessageReply Of(MeshMessage message) => new(
        message.From,
        message.Topic,
        message.Profile,
        message.MessageId,
        message.Payload)
    {
        Headers = MessageHeaders.NullIfEmpty(message.Headers),
    };

    public object WithoutPayload() => this with { Payload = default };
}

/// <summary>The number of messages from a node with a profile since the subscription started.</summary>
internal sealed record CountReply(NodeId From, MessageProfile Profile, long Count);
