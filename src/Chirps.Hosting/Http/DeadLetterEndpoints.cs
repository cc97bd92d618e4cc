using System.Text.Json.Serialization;
using Chirps.Iggy.Durable;
using Microsoft.AspNetCore.Mvc;

namespace Chirps.Hosting.Http;

/// <summary>The waiting dead letters: <c>/api/dead</c>.</summary>
internal static class DeadLetterEndpoints
{
    private const int ListedByDefault = 100;
    private const int ListedMax = 10_000;

    public static void MapDeadLetters(this IEndpointRouteBuilder routes)
    {
        routes.MapGet("/dead", static async (IDurableChannels channels, CancellationToken cancellationToken)
            => new DeadChannelsReply(await channels.CountDeadLettersAsync(cancellationToken)));
        routes.MapGet("/dead/letters", List);
        routes.MapGet("/dead/letter", Show);
        MapChange("/dead/resend", static (channels, channel, filter, token) => channels.ResendDeadLettersAsync(channel, filter, token));
        MapChange("/dead/discard", static (channels, channel, filter, token) => channels.DiscardDeadLettersAsync(channel, filter, token));

        void MapChange(string path, Func<IDurableChannels, string, DeadLetterFilter, CancellationToken, Task<int>> change) => routes.MapPost(path, async (
            string channel,
            IDurableChannels channels,
            CancellationToken cancellationToken,
            [FromQuery] string[]? id = null,
            string? reader = null,
            string? key = null,
            string? error = null,
            int? limit = null,
            bool all = false) =>
        {
            var filter = FilterOf(id, reader, key, error, limit);
            return all == (filter is { Ids: null, Reader: null, Key: null, Error: null })
                ? new SettledReply(await change(channels, channel, filter, cancellationToken))
                : throw new ArgumentException("give either all=true, or some of id, reader, key and error");
        });
    }

    private static async Task<DeadLettersReply> List(
        string channel,
        IDurableChannels channels,
        CancellationToken cancellationToken,
        string[]? id = null,
        string? reader = null,
        string? key = null,
        string? error = null,
        int limit = ListedByDefault)
    {
        if (limit is < 1 or > ListedMax)
        {
            throw new ArgumentException($"limit: must be 1 to {ListedMax}");
        }

        var filter = FilterOf(id, reader, key, error, limit + 1);
        var letters = await channels.ListDeadLettersAsync(channel, filter, cancellationToken).Select(DeadLetterReply.Of).ToListAsync(cancellationToken);
        return new DeadLettersReply([.. letters.Take(limit)], HasMore: letters.Count > limit);
    }

    private static async Task<DeadLetterReply> Show(string channel, string id, IDurableChannels channels, CancellationToken cancellationToken)
    {
        var filter = new DeadLetterFilter { Ids = [IdOf(id)] };
        var letter = await channels.ListDeadLettersAsync(channel, filter, cancellationToken).FirstOrDefaultAsync(cancellationToken)
            ?? throw new BadHttpRequestException($"no dead letter with the id {id} waits in '{channel}'", StatusCodes.Status404NotFound);
        return DeadLetterReply.Of(letter) with { Content = new DeadLetterContent(letter.StackTrace, letter.Headers, letter.Payload) };
    }

    private static DeadLetterFilter FilterOf(string[]? ids, string? reader, string? key, string? error, int? limit) => new()
    {
        Ids = ids is [_, ..] ? ids.Select(IdOf).ToHashSet() : null,
        Reader = reader,
        Key = key,
        Error = error is "" ? throw new ArgumentException("error: must not be empty") : error,
        Limit = limit < 1 ? throw new ArgumentException("limit: must be 1 or more") : limit,
    };

    private static Guid IdOf(string text) => Guid.TryParse(text, out var id) ? id : throw new ArgumentException($"id: '{text}' is not the id of a dead letter");
}

/// <summary>The response of <c>/api/dead</c>.</summary>
internal sealed record DeadChannelsReply(IReadOnlyList<DeadLetterCount> Channels);

/// <summary>The response of <c>/api/dead/letters</c>.</summary>
internal sealed record DeadLettersReply(IReadOnlyList<DeadLetterReply> Letters, bool HasMore);

/// <summary>The response of <c>/api/dead/resend</c> and <c>/api/dead/discard</c>.</summary>
internal sealed record SettledReply(int Letters);

/// <summary>A dead letter. Only <c>/api/dead/letter</c> includes its content.</summary>
internal sealed record DeadLetterReply(
    Guid Id, Guid MessageId, DateTimeOffset StoredAt, string Reader, string? Key, string? Reason, string? Node, int? Attempts, string? Error, int Bytes)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DeadLetterContent? Content { get; init; }

    public static DeadLetterReply Of(DeadLetterReport letter)
        => new(letter.Id, letter.MessageId, letter.StoredAt, letter.Reader, letter.Key, letter.Reason, letter.Node, letter.Attempts, letter.Error, letter.Payload.Length);
}

/// <summary>The large parts of a dead letter.</summary>
internal sealed record DeadLetterContent(string? StackTrace, IReadOnlyList<KeyValuePair<string, string>> Headers, byte[] Base64);
