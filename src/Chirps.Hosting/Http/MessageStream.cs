using System.Net.ServerSentEvents;
using System.Text.Json;
using Microsoft.AspNetCore.Http.Features;

namespace Chirps.Hosting.Http;

/// <summary>A message whose payload <see cref="MessageStream"/> writes as Base64, and as text if it is UTF-8.</summary>
internal interface IPayloadReply
{
    ReadOnlyMemory<byte> Payload { get; }

    /// <summary>Returns a copy with an empty payload.</summary>
    object WithoutPayload();
}

/// <summary>A response with messages, as server-sent events or as lines of JSON. The result type of ASP.NET Core would format each event in memory as a whole.</summary>
/// <param name="items">The messages and the other events.</param>
/// <param name="json">The format.</param>
internal sealed class MessageStream(IAsyncEnumerable<SseItem<object>> items, JsonSerializerOptions json) : IResult
{
    public const string EventsType = "text/event-stream";

    private const string LinesType = "application/x-ndjson";

    /// <summary>Whether each item is a line <c>{"type":data}</c> instead of an event.</summary>
    public bool IsLines { get; init; }

    /// <summary>Whether each item is flushed.</summary>
    public bool IsLive { get; init; } = true;

    /// <inheritdoc cref="PayloadJson.HasText" />
    public bool HasText { get; init; }

    public async Task ExecuteAsync(HttpContext httpContext)
    {
        var (response, aborted) = (httpContext.Response, httpContext.RequestAborted);
        response.ContentType = IsLines ? LinesType : EventsType;
        if (!IsLines)
        {
            // Caches and compression would hold events back.
            response.Headers.CacheControl = "no-cache,no-store";
            response.Headers.Pragma = "no-cache";
            response.Headers.ContentEncoding = "identity";
            httpContext.Features.GetRequiredFeature<IHttpResponseBodyFeature>().DisableBuffering();
        }

        await foreach (var item in items.WithCancellation(aborted))
        {
            await Format(item).WriteAsync(response.Body, aborted);
            if (IsLive)
            {
                await response.Body.FlushAsync(aborted);
            }
        }
    }

    private PayloadJson Format(SseItem<object> item)
    {
        var (prefix, suffix) = item.EventType switch
        {
            var type when !IsLines => ($"event: {type}\ndata: ", "\n\n"),
            StreamEndpoints.ErrorEvent => ("", "\n"), // its data already has the form of a line
            var type => ($"{{\"{type}\":", "}\n"),
        };
        var message = item.Data as IPayloadReply;
        var fields = JsonSerializer.SerializeToElement(message?.WithoutPayload() ?? item.Data, json);
        return new PayloadJson(fields, message?.Payload ?? default, json) { HasText = HasText, Prefix = prefix, Suffix = suffix };
    }
}
