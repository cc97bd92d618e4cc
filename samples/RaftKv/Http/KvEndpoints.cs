using System.Text;
using Chirps.Consensus.Replication;
using Chirps.Engine.Membership;
using RaftKv.Kv;

namespace RaftKv.Http;

/// <summary>
/// The store over HTTP: <c>PUT /kv/key</c> with the value as body, <c>GET</c>, <c>DELETE</c>, <c>GET /status</c>, and <c>POST /voters/node?group=1</c> and
/// <c>DELETE</c> of the same. With the headers <c>X-Client</c> (a UUID) and <c>X-Sequence</c> (counting from 1) a repeated change is applied once; without
/// them, it is applied each time.
/// </summary>
internal static class KvEndpoints
{
    private const int KeyMax = 1024;
    private const string ClientHeader = "X-Client";
    private const string SequenceHeader = "X-Sequence";
    private const string ExpectedHeader = "X-Expected";

    private static readonly UTF8Encoding _strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static void MapKv(this WebApplication app)
    {
        app.MapGet("/status", (RaftService service) => service.Node.Status);
        app.MapGet("/kv/{key}", async (string key, RaftService service, KvHostOptions options) => IsKey(key)
            ? await ReadAsync(service, GroupOf(key, options.Groups), key)
            : Refuse($"a key has 1 to {KeyMax} characters"));
        app.MapPut("/kv/{key}", (string key, HttpRequest request, RaftService service, KvHostOptions options)
            => ChangeAsync(key, request, service, options, request.Headers.ContainsKey(ExpectedHeader) ? KvOperation.Swap : KvOperation.Put));
        app.MapDelete("/kv/{key}", (string key, HttpRequest request, RaftService service, KvHostOptions options)
            => ChangeAsync(key, request, service, options, KvOperation.Delete));
        app.MapPost("/voters/{name}", (string name, ulong group, RaftService service, KvHostOptions options) => VotersAsync(service, options, group, name, joins: true));
        app.MapDelete("/voters/{name}", (string name, ulong group, RaftService service, KvHostOptions options) => VotersAsync(service, options, group, name, joins: false));
    }

    /// <summary>Returns the group of a key, which is the same on every node.</summary>
    public static ulong GroupOf(string key, int groups)
    {
        var hash = 14695981039346656037UL;
        foreach (var letter in key)
        {
            hash = (hash ^ letter) * 1099511628211UL;
        }

        return 1 + (hash % (ulong)groups);
    }

    /// <summary>Reads the headers that identify a repeated change. With only one of them, different changes would look like repetitions.</summary>
    /// <param name="headers">The headers of the request.</param>
    /// <param name="client">The client; empty without headers.</param>
    /// <param name="sequence">The number of the change; 0 without headers.</param>
    /// <returns>Whether both headers are present and valid, or neither is present.</returns>
    public static bool TryReadSession(IHeaderDictionary headers, out Guid client, out ulong sequence)
    {
        (client, sequence) = (Guid.Empty, 0);
        return (!headers.ContainsKey(ClientHeader) && !headers.ContainsKey(SequenceHeader))
            || (Guid.TryParse(headers[ClientHeader], out client) && ulong.TryParse(headers[SequenceHeader], out sequence) && sequence > 0);
    }

    private static async Task<IResult> ReadAsync(RaftService service, ulong group, string key)
    {
        ReadOnlyMemory<byte> value = default;
        var answer = await service.Node.ReadAsync(group, state => value = state.Get(key));
        return Answer(answer, value: value);
    }

    private static async Task<IResult> ChangeAsync(string key, HttpRequest request, RaftService service, KvHostOptions options, KvOperation operation)
    {
        if (!IsKey(key))
        {
            return Refuse($"a key has 1 to {KeyMax} characters");
        }

        if (!TryReadSession(request.Headers, out var client, out var sequence))
        {
            return Refuse($"{ClientHeader} (a UUID) and {SequenceHeader} (1 or more) must be used together");
        }

        using var body = new MemoryStream();
        await request.Body.CopyToAsync(body);
        if (body.Length == 0 && operation != KvOperation.Delete)
        {
            return Refuse("a value has at least one byte; use DELETE to remove a key");
        }

        var expected = Encoding.UTF8.GetBytes(request.Headers[ExpectedHeader].ToString());
        return Answer(await service.Node.ProposeAsync(GroupOf(key, options.Groups), new KvCommand(client, sequence, operation, key, body.ToArray(), expected).Encode()));
    }

    private static async Task<IResult> VotersAsync(RaftService service, KvHostOptions options, ulong group, string name, bool joins)
    {
        if (!MemberId.TryParse(name, out var member))
        {
            return Refuse($"'{name}' is not a valid node name");
        }

        if (group == 0 || group > (ulong)options.Groups)
        {
            return Refuse($"unknown group; use 1 to {options.Groups}");
        }

        return Answer(await service.Node.ChangeAsync(group, member, joins), $"a group has 1 to {RaftNodeOptions.VotersMax} voters");
    }

    private static bool IsKey(string key) => key.Length is > 0 and <= KeyMax;

    private static IResult Refuse(string problem) => Results.Text(problem, statusCode: StatusCodes.Status400BadRequest);

    private static IResult Answer(Answer answer, string? problem = null, ReadOnlyMemory<byte> value = default)
    {
        var (text, bytes) = Value(value);
        var reply = new KvReply(answer.Kind, (KvResult)answer.Result.Code, text, answer.Leader.ToString(), bytes, answer.Kind == AnswerKind.Refused ? problem : null);
        return Results.Json(reply, statusCode: answer.Kind switch
        {
            AnswerKind.Applied or AnswerKind.Value => StatusCodes.Status200OK,
            AnswerKind.NotLeader when !answer.Leader.IsDefault => StatusCodes.Status421MisdirectedRequest,
            AnswerKind.NotLeader or AnswerKind.Busy => StatusCodes.Status503ServiceUnavailable,
            AnswerKind.TooLarge => StatusCodes.Status413PayloadTooLarge,
            AnswerKind.Refused => StatusCodes.Status409Conflict,
            _ => StatusCodes.Status504GatewayTimeout,
        });
    }

    private static (string Text, byte[]? Bytes) Value(ReadOnlyMemory<byte> value)
    {
        try
        {
            return (_strict.GetString(value.Span), null);
        }
        catch (DecoderFallbackException)
        {
            return ("", value.ToArray());
        }
    }
}

/// <summary>The body of a response.</summary>
/// <param name="Kind">The kind of answer.</param>
/// <param name="Result">The result of a change.</param>
/// <param name="Value">The value that a read returned.</param>
/// <param name="Leader">The leader, if it is another node.</param>
/// <param name="Bytes">The value that a read returned, in base64, if it is not UTF-8.</param>
/// <param name="Problem">Why a change was refused.</param>
internal sealed record KvReply(AnswerKind Kind, KvResult Result, string Value, string Leader, byte[]? Bytes = null, string? Problem = null);
