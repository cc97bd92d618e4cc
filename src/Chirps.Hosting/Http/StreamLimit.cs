using System.Globalization;
using Chirps.Node;
using Chirps.Node.Metrics;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting.Http;

/// <summary>
/// Limits the number of open streams (<c>Chirps:Http:StreamsMax</c>). Each one holds a connection, a subscription and a queue until its
/// reader disconnects. Further streams are rejected with status 503 and counted. Thread-safe.
/// </summary>
internal sealed class StreamLimit
{
    private const int RetrySeconds = 5;

    /// <summary>The number of bytes that can always wait for a reader.</summary>
    private const long ShareMin = 64 << 10;

    /// <summary>The maximum number of bytes that wait for all readers together.</summary>
    private static readonly long _bytesMax = MemoryShare.AtMost(128 << 20);

    private readonly int _most;
    private readonly CounterFamily _refused;
    private readonly CounterFamily _slow;
    private readonly Losses _losses;
    private int _open;

    public StreamLimit(int most, MeshNode node)
    {
        (_most, _losses) = (most, node.Counters.Losses);
        node.Metrics.Gauge("chirps.http.streams", "{stream}", "Open HTTP streams: events, messages, key-values and replays. Status pages are not counted.", () => Volatile.Read(ref _open));
        _refused = node.Metrics.Counter("chirps.http.streams.refused", "{stream}", "Streams rejected because Chirps:Http:StreamsMax streams were already open.");
        _slow = node.Metrics.Counter("chirps.http.streams.slow", "{stream}", "Streams closed because their reader was too slow.");
    }

    /// <summary>The number of bytes that may wait for one reader. Decreases with the number of readers.</summary>
    public long Share => Math.Clamp(_bytesMax / Math.Max(1, Volatile.Read(ref _open)), ShareMin, ReaderQueue<object>.BytesMax);

    /// <summary>Returns the limit that applies to the stream of a request.</summary>
    public static StreamLimit Of(HttpContext context) => context.Features.Get<StreamLimit>() ?? throw new InvalidOperationException("The endpoint is not marked as a stream.");

    /// <summary>Counts an event that a slow reader does not get. The first one closes its stream.</summary>
    public void CountDropped(string route, bool isFirst)
    {
        _slow.Add(count: isFirst ? 1 : 0);
        _losses.Report(LossCause.HttpReaderSlow, route);
    }

    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        if (context.GetEndpoint()?.Metadata.GetMetadata<StreamMark>() is null)
        {
            await next(context);
            return;
        }

        try
        {
            if (Interlocked.Increment(ref _open) <= _most)
            {
                context.Features.Set(this);
                await StreamAsync(context, next);
                return;
            }
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }

        _refused.Add(0);
        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        context.Response.Headers.RetryAfter = RetrySeconds.ToString(CultureInfo.InvariantCulture);
        await context.Response.WriteAsJsonAsync(new { error = $"the maximum number of streams is open: {_most} (in chirps run, Chirps:Http:StreamsMax)" }, context.RequestAborted);
    }

    private static async Task StreamAsync(HttpContext context, RequestDelegate next)
    {
        var body = new PacedBody(context.Response.Body);
        context.Response.Body = body;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        var alive = Task.CompletedTask;
        context.Response.OnStarting(() =>
        {
            // Lines of JSON have no comments.
            if (context.Response.ContentType?.StartsWith("text/event-stream", StringComparison.OrdinalIgnoreCase) == true)
            {
                alive = body.KeepAliveAsync(context.RequestServices.GetRequiredService<TimeProvider>(), ended.Token);
            }

            return Task.CompletedTask;
        });
        try
        {
            await next(context);
        }
        finally
        {
            await ended.CancelAsync();
            await alive;
        }
    }
}

/// <summary>Marks an endpoint to which <see cref="StreamLimit"/> applies.</summary>
internal sealed class StreamMark
{
    public static StreamMark Instance { get; } = new();
}

/// <summary>Marks endpoints as streams.</summary>
internal static class StreamMarks
{
    /// <summary>Marks an endpoint whose response continues until its reader disconnects.</summary>
    public static void AsStream(this RouteHandlerBuilder route) => route.WithMetadata(StreamMark.Instance);
}
