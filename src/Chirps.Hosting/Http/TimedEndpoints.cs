using Chirps.Channels.Timed;
using Chirps.Channels.Timed.Core;
using Chirps.Iggy.Backend;
using Microsoft.AspNetCore.Mvc;

namespace Chirps.Hosting.Http;

/// <summary>Delayed and recurring messages: <c>/api/delayed</c> and <c>/api/recurring</c>.</summary>
internal static class TimedEndpoints
{
    public const string ExpectedTime = "a time with the year first, like 2026-01-31T12:00:00Z";

    private const int ListedByDefault = 100;
    private const int ListedMax = 10_000;

    public static void MapTimed(this IEndpointRouteBuilder routes)
    {
        routes.MapGet("/delayed", List);
        routes.MapPost("/delayed", Publish);
        routes.MapPost("/delayed/cancel", Cancel);
        routes.MapGet("/recurring", ListRecurring);
    }

    /// <summary>Parses a due time. It needs its year, because a time of day or a date that has passed would mean now.</summary>
    public static DateTimeOffset? TimeOf(string text) => text.Length > 4 && text[..4].All(char.IsAsciiDigit) ? ReplayFrom.InstantOf(text) : null;

    private static async Task<DelayedListReply> List([FromServices] IggyBackendFactory durable, CancellationToken cancellationToken, string? channel = null, int limit = ListedByDefault)
    {
        if (limit is < 1 or > ListedMax)
        {
            throw new ArgumentException($"limit: must be 1 to {ListedMax}");
        }

        var messages = await durable.OwnChannels.ListDelayedAsync(channel, limit + 1, cancellationToken);
        return new DelayedListReply([.. messages.Take(limit)], HasMore: messages.Count > limit);
    }

    private static async Task<DelayedReply> Publish(
        PublishRequest request, [FromServices] IggyBackendFactory durable, CancellationToken cancellationToken, string? at = null, long? delayMilliseconds = null)
    {
        if (request.Count != 1)
        {
            throw new ArgumentException("count: a delayed message can be published only once per request");
        }

        var dueAt = (at, delayMilliseconds) switch
        {
            (not null, null) => TimeOf(at) ?? throw new ArgumentException($"at: must be {ExpectedTime}"),
            (null, >= 0 and <= uint.MaxValue * 1000L) => durable.Reading.Time.GetUtcNow().AddMilliseconds(delayMilliseconds.Value),
            (null, not null) => throw new ArgumentException("delayMilliseconds: must be between 0 and two years"),
            _ => throw new ArgumentException("give either at or delayMilliseconds"),
        };
        var settings = request.Settings() with { Topic = request.Topic ?? request.Channel };
        var record = durable.OwnChannels.PrepareDelayed(request.Channel, request.Bytes(), dueAt, settings);
        await durable.OwnChannels.StoreConfirmedAsync(record, settings.Deadline, cancellationToken);
        return DelayedReply.Of(record.Id);
    }

    private static async Task<DelayedReply> Cancel(string id, [FromServices] IggyBackendFactory durable, CancellationToken cancellationToken)
    {
        var parsed = Guid.TryParse(id, out var valid) ? valid : throw new ArgumentException($"id: '{id}' is not the id of a delayed message");
        return await durable.OwnChannels.CancelWaitingAsync(parsed, cancellationToken)
            ? DelayedReply.Of(parsed)
            : throw new BadHttpRequestException($"no delayed message with the id {parsed} waits", StatusCodes.Status404NotFound);
    }

    private static async Task<RecurringListReply> ListRecurring([FromServices] IggyBackendFactory durable, CancellationToken cancellationToken)
    {
        var stored = await durable.OwnChannels.ListRecurringAsync(cancellationToken);
        return new RecurringListReply([.. stored.Select(static one => new RecurringReply(one.Key, one.Value.Schedule, one.Value.LastDueAt, one.Value.Next))]);
    }
}

/// <summary>The response of <c>GET /api/delayed</c>.</summary>
internal sealed record DelayedListReply(IReadOnlyList<DelayedSummary> Messages, bool HasMore);

/// <summary>The message that a request has delayed or canceled.</summary>
internal sealed record DelayedReply(Guid Id, DateTimeOffset DueAt)
{
    public static DelayedReply Of(Guid id) => new(id, DelayedId.DueAt(id));
}

/// <summary>The response of <c>/api/recurring</c>.</summary>
internal sealed record RecurringListReply(IReadOnlyList<RecurringReply> Messages);

/// <summary>A recurring message. If its next occurrence is past, no node publishes it.</summary>
internal sealed record RecurringReply(string Name, string Schedule, DateTimeOffset? LastDueAt, DateTimeOffset Next);
