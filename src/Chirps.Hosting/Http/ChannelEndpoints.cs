using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting.Http;

/// <summary>Durable channels: <c>/api/channels</c>, <c>/api/groups</c>, <c>/api/subscriptions</c>, <c>/api/publish</c>, <c>/api/replay</c>, <c>/api/lag</c>.</summary>
internal static class ChannelEndpoints
{
    public static void MapChannels(this IEndpointRouteBuilder api)
    {
        var routes = api.MapGroup("");
        routes.AddEndpointFilter(ChannelErrors);
        routes.MapGet("/channels", List);
        routes.MapDelete("/channels", async (string name, IDurableChannels channels, CancellationToken cancellationToken) => await channels.DeleteAsync(name, cancellationToken));
        routes.MapPost("/channels/empty", async (string name, IDurableChannels channels, CancellationToken cancellationToken) => await channels.EmptyAsync(name, cancellationToken));
        routes.MapPost("/channels/retain", Retain);
        routes.MapPost("/channels/resend", async (string name, IDurableChannels channels, CancellationToken cancellationToken, int? limit = null) => limit < 1
            ? throw new BadHttpRequestException("limit: must be 1 or more")
            : new ResendReply(await channels.ResendAsync(name, limit, cancellationToken)));
        routes.MapPost("/channels/remove-reader", RemoveReader);
        routes.MapPost("/channels/accept-server", (IDurableChannels channels) => channels.AcceptServer());
        MapSteering(routes.MapGroup("").WithMetadata(IgnoredParameters.Refused));
        routes.MapGroup("").WithMetadata(IgnoredParameters.Refused).MapDeadLetters();
        routes.MapGroup("").WithMetadata(IgnoredParameters.Refused).MapTimed();
        routes.MapPost("/publish", Publish);
        routes.MapGet("/replay", Replay).AsStream();
        routes.MapGet("/lag", async (string channel, IDurableChannels channels, CancellationToken cancellationToken, string[]? consumer = null) =>
            new LagReply(channel, [.. (await channels.LagAsync(channel, consumer, cancellationToken)).Select(ConsumerLagReply.Of)]));
    }

    private static void MapSteering(RouteGroupBuilder routes)
    {
        routes.MapPost("/channels/partitions", (string name, int count, IDurableChannels channels, CancellationToken cancellationToken, bool force = false)
            => channels.SetPartitionsAsync(name, count, force, cancellationToken));
        routes.MapGet("/channels/skip-damaged", (string name, int partition, ulong offset, IDurableChannels channels, CancellationToken cancellationToken)
            => channels.SkipDamagedAsync(name, partition, offset, isPreview: true, cancellationToken: cancellationToken));
        routes.MapPost("/channels/skip-damaged", (string name, int partition, ulong offset, ulong? first, ulong? last, IDurableChannels channels, CancellationToken cancellationToken)
            => channels.SkipDamagedAsync(name, partition, offset, isPreview: false, first, last, cancellationToken));
        routes.MapGet("/subscriptions", (string channel, IDurableChannels channels, CancellationToken cancellationToken, string stream = "", int limit = 100)
            => channels.SubscriptionsAsync(channel, stream, limit, cancellationToken));
        routes.MapPost("/subscriptions/retire", async (string channel, string @class, IDurableChannels channels, CancellationToken cancellationToken)
            => new RetireReply(await channels.RetireClassAsync(channel, @class, cancellationToken)));
        routes.MapPost("/groups/pause", async (string channel, string group, IDurableChannels channels, CancellationToken cancellationToken)
            => new PauseReply(await channels.PauseGroupAsync(channel, group, cancellationToken)));
        routes.MapPost("/groups/resume", (string channel, string group, IDurableChannels channels, CancellationToken cancellationToken)
            => channels.ResumeGroupAsync(channel, group, cancellationToken));
        routes.MapGet("/groups/move", (string channel, string group, string to, IDurableChannels channels, CancellationToken cancellationToken)
            => channels.MoveGroupAsync(channel, group, PositionOf(to), new GroupMoveSettings { IsPreview = true }, cancellationToken));
        routes.MapPost("/groups/move", (string channel, string group, string to, IDurableChannels channels, CancellationToken cancellationToken, bool clearHandled = false)
            => channels.MoveGroupAsync(channel, group, PositionOf(to), new GroupMoveSettings { ClearHandled = clearHandled }, cancellationToken));
    }

    private static async Task<ChannelsReply> List(IDurableChannels channels, CancellationToken cancellationToken, string? name = null)
    {
        var reports = name is null
            ? await channels.ListAsync(cancellationToken)
            : [await channels.FindAsync(name, cancellationToken) ?? throw new BadHttpRequestException($"channel '{name}' does not exist", StatusCodes.Status404NotFound)];
        var status = channels.Status;
        return new ChannelsReply(ServerReply.Of(status), OutboxReply.Of(status.Outbox), reports);
    }

    private static ReplayStart PositionOf(string text) => ReplayFrom.PositionOf(text) ?? throw new ArgumentException($"to: must be {ReplayFrom.ExpectedPosition}");

    private static async Task RemoveReader(string name, string reader, IDurableChannels channels, CancellationToken cancellationToken)
    {
        if (!await channels.RemoveReaderAsync(name, reader, cancellationToken))
        {
            throw new BadHttpRequestException($"channel '{name}' has no reader '{reader}' that belongs to Chirps", StatusCodes.Status404NotFound);
        }
    }

    private static async Task<IResult> Retain(string name, string time, IDurableChannels channels, CancellationToken cancellationToken)
    {
        var problem = Quantities.TryParseDuration(time, out var retention) ? DurationText.RetentionProblem(time) : $"must be {Quantities.DurationExample}";
        if (problem is not null)
        {
            throw new BadHttpRequestException($"time: {problem}");
        }

        var creation = await CreationWarningAsync(name, channels, cancellationToken);
        await channels.RetainAsync(name, retention, cancellationToken);
        string[] warnings = [.. new[] { DurationText.Warning(time), creation }.OfType<string>()];
        return warnings.Length == 0 ? Results.Ok() : Results.Ok(new RetainReply(warnings));
    }

    /// <returns><see langword="null"/> unless the channel is known to be missing.</returns>
    private static async Task<string?> CreationWarningAsync(string name, IDurableChannels channels, CancellationToken cancellationToken)
    {
        try
        {
            if (await channels.FindAsync(name, cancellationToken) is not null)
            {
                return null;
            }

            var others = await channels.ListAsync(cancellationToken);
            return $"channel '{name}' did not exist, and was created.{Similar.Hint(name, others.Select(static other => other.Name))}";
        }
        catch (ChannelException)
        {
            // The server may be starting. The change itself waits for that, and reports a failure.
            return null;
        }
    }

    private static async Task<PublishReply> Publish(PublishRequest request, IDurableChannels channels, CancellationToken cancellationToken)
    {
        var payload = request.Bytes();
        var outcomes = new Dictionary<string, int>(StringComparer.Ordinal);
        ChannelReceipt? last = null;
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = request.Concurrency, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(Enumerable.Range(0, request.Count), parallel, async (_, token) =>
        {
            var receipt = await channels.PublishAsync(request.Channel, payload, request.Settings(), token);
            lock (outcomes)
            {
                last = receipt;
                var key = receipt.Reason == FailureReason.None ? $"{receipt.Outcome}" : $"{receipt.Outcome}:{receipt.Reason}";
                outcomes[key] = outcomes.GetValueOrDefault(key) + 1;
            }
        });
        return new PublishReply(outcomes, last) { Problem = last?.Outcome == Outcome.Persisted ? null : channels.Status.Problem };
    }

    private static async Task<IResult> Replay(
        string channel,
        HttpRequest request,
        IDurableChannels channels,
        IOptions<JsonOptions> json,
        CancellationToken cancellationToken,
        string from = "beginning",
        int? partition = null,
        long? limit = null,
        bool? follow = null,
        bool text = true,
        bool includeResent = false)
    {
        var start = ReplayFrom.Parse(from) ?? throw new ArgumentException($"from: must be {ReplayFrom.Expected}");
        var settings = new ReplaySettings
        {
            From = start,
            Partition = partition,
            Limit = limit,
            Follow = follow ?? start == ReplayStart.Now,
            IncludeResent = includeResent,
            AheadBytes = StreamLimit.Of(request.HttpContext).Share,
        };
        var items = await channels.ReplayAsync(channel, settings, cancellationToken);
        var isEvents = request.Headers.Accept.Any(accept => accept?.Contains(MessageStream.EventsType, StringComparison.OrdinalIgnoreCase) == true);
        var isLive = isEvents || settings.Follow;
        return new MessageStream(AsEvents(ReplayLines(items, isLive, cancellationToken), cancellationToken), json.Value.SerializerOptions) { IsLines = !isEvents, IsLive = isLive, HasText = text };
    }

    private static async IAsyncEnumerable<ReplayLine> ReplayLines(IAsyncEnumerable<ReplayItem> items, bool isAnnounced, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (isAnnounced)
        {
            yield return new ReplayLine { Subscribed = new { } };
        }

        var messages = 0L;
        await using var reader = items.GetAsyncEnumerator(cancellationToken);
        while (true)
        {
            ReplayLine line;
            try
            {
                line = await reader.MoveNextAsync() ? ReplayLine.Of(reader.Current) : new ReplayLine { End = new ReplayEnd(messages) };
            }
            catch (ChannelException exception)
            {
                line = new ReplayLine { Error = exception.Message };
            }

            yield return line;
            if (line.End is not null || line.Error is not null)
            {
                yield break;
            }

            messages += line.Message is null ? 0 : 1;
        }
    }

    private static async IAsyncEnumerable<SseItem<object>> AsEvents(IAsyncEnumerable<ReplayLine> lines, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var line in lines.WithCancellation(cancellationToken))
        {
            var (kind, data) = line.Event();
            yield return new SseItem<object>(data, kind);
        }
    }

    /// <summary>Converts errors of the durable server to HTTP status codes.</summary>
    private static async ValueTask<object?> ChannelErrors(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        try
        {
            return await next(context);
        }
        catch (BadHttpRequestException missing) when (missing.StatusCode == StatusCodes.Status404NotFound)
        {
            return Results.NotFound(new { error = missing.Message });
        }
        catch (ChannelException exception)
        {
            var status = exception.Fault switch
            {
                ChannelFault.UnknownChannel or ChannelFault.UnknownPartition or ChannelFault.UnknownGroup => StatusCodes.Status404NotFound,
                ChannelFault.Conflict => StatusCodes.Status409Conflict,
                ChannelFault.Refused => StatusCodes.Status502BadGateway,
                _ => StatusCodes.Status503ServiceUnavailable,
            };
            if (status != StatusCodes.Status503ServiceUnavailable)
            {
                return Results.Json(new { error = exception.Message }, statusCode: status);
            }

            // The status of the outbox is known even without the server.
            var known = context.HttpContext.RequestServices.GetRequiredService<IDurableChannels>().Status;
            return Results.Json(new { error = known.Problem ?? exception.Message, server = ServerReply.Of(known), outbox = OutboxReply.Of(known.Outbox) }, statusCode: status);
        }
    }
}
