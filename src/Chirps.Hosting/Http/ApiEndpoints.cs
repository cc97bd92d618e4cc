using System.Diagnostics;
using System.Globalization;
using System.Text;
using Chirps.Node;
using Chirps.Node.Udp;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting.Http;

/// <summary>
/// The HTTP API for the command line and scripts: <c>/api/send</c>, <c>/api/broadcast</c>, <c>/api/emit</c>, <c>/api/ask</c>, <c>/api/reach</c>,
/// <c>/api/keys</c>, <c>/api/certificates</c>, <c>/api/join</c>, <c>/api/leave</c>, <c>/api/state</c>, live streams and durable channels.
/// </summary>
internal static class ApiEndpoints
{
    /// <summary>The name of the node's duration in the header <c>Server-Timing</c>.</summary>
    public const string NodeTiming = "node";

    public static void MapApi(this IEndpointRouteBuilder routes)
    {
        var api = routes.MapGroup("/api");
        api.AddEndpointFilter(Timed);
        api.AddEndpointFilterFactory(IgnoredParameters.Filter);
        api.AddEndpointFilter(BadRequests);
        api.MapPost("/send", Send);
        api.MapPost("/broadcast", Broadcast);
        api.MapPost("/emit", Emit);
        api.MapPost("/ask", Ask);
        api.MapGet("/reach", static (Mesh mesh, CancellationToken cancellationToken) => mesh.ReachAsync(cancellationToken));
        api.MapPost("/keys/rotate", static (Mesh mesh, CancellationToken cancellationToken, bool force = false) => ChangeKeysAsync(() => mesh.RotateKeysAsync(force, cancellationToken)));
        api.MapPost("/keys/retire", static (Mesh mesh, CancellationToken cancellationToken) => ChangeKeysAsync(() => mesh.RetireKeysAsync(cancellationToken)));
        api.MapPost("/join", async (JoinRequest request, IMeshNode mesh, CancellationToken cancellationToken) =>
        {
            try
            {
                await mesh.JoinAsync(request.Seeds, cancellationToken);
                return Results.Accepted();
            }
            catch (InvalidOperationException left)
            {
                return Results.Conflict(new { error = left.Message });
            }
        });
        api.MapPost("/leave", async (IMeshNode mesh, CancellationToken cancellationToken) =>
        {
            await mesh.LeaveAsync(cancellationToken);
            return Results.NoContent();
        });
        api.MapPost("/state", async (StateRequest request, IMeshNode mesh) =>
        {
            var outcome = (await mesh.SetStateAsync(request.Key, Encoding.UTF8.GetBytes(request.Text), request.Lifetime())).ToOutcome();
            return outcome == StateOutcome.OverQuota
                ? Results.Json(new { outcome, error = "the node's key-values would exceed Chirps:State:NodeBytesMax" }, statusCode: StatusCodes.Status507InsufficientStorage)
                : Results.Json(new StateWritten(outcome));
        });
        api.MapDelete("/state", async (string key, IMeshNode mesh) => new StateWritten((await mesh.DeleteStateAsync(key)).ToOutcome()));
        api.MapCertificates();
        api.MapStreams();
        api.MapChannels();
        api.MapStore();
        foreach (var more in routes.ServiceProvider.GetServices<IMeshEndpoints>())
        {
            more.Map(api);
        }
    }

    private static async Task<SendReply> Send(SendRequest request, IMeshNode mesh, CancellationToken cancellationToken)
    {
        var payload = request.Bytes();
        var outcomes = new Dictionary<string, int>(StringComparer.Ordinal);
        SendReceipt? last = null;
        var repeated = Enumerable.Range(0, request.Count);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = request.Concurrency, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(repeated, parallel, async (_, token) =>
        {
            var receipt = (await mesh.SendAsync(request.Target.ToMemberId(), payload, request.Profile.ToProfile(), request.Topic, request.Options().ToSettings(), token)).ToReceipt();
            lock (outcomes)
            {
                last = receipt;
                var key = receipt.Reason == SendFailure.None ? $"{receipt.Outcome}" : $"{receipt.Outcome}:{receipt.Reason}";
                outcomes[key] = outcomes.GetValueOrDefault(key) + 1;
            }
        });
        return new SendReply(outcomes, last);
    }

    private static async Task<IResult> ChangeKeysAsync(Func<Task<KeysResult>> change)
    {
        try
        {
            return Results.Ok(await change());
        }
        catch (Exception exception) when (exception is KeyFileException or IOException or UnauthorizedAccessException)
        {
            return Results.Conflict(new { error = exception.Message });
        }
    }

    private static async Task<BroadcastReceipt> Broadcast(BroadcastRequest request, IMeshNode mesh, CancellationToken cancellationToken)
        => (await mesh.BroadcastAsync(
            Encoding.UTF8.GetBytes(request.Text),
            request.Profile.ToProfile(),
            request.Topic,
            new SendSettings { Headers = request.Headers.ToBlock() },
            cancellationToken)).ToReceipt();

    private static async Task<EmitReceipt> Emit(BroadcastRequest request, Mesh mesh, CancellationToken cancellationToken)
    {
        var options = new SendOptions { Headers = request.Headers };
        return await mesh.EmitAsync(Encoding.UTF8.GetBytes(request.Text), request.Profile, request.Topic, options, isOfApplication: false, cancellationToken);
    }

    private static async Task<IReadOnlyList<AskReply>> Ask(AskRequest request, IMesh mesh, CancellationToken cancellationToken)
    {
        var replies = new List<AskReply>();
        await foreach (var answer in mesh.RequestAllAsync<byte[], byte[]>(request.Topic, Encoding.UTF8.GetBytes(request.Text), request.Options(), cancellationToken))
        {
            replies.Add(AskReply.Of(answer));
        }

        return replies;
    }

    /// <summary>Reports the time that the node itself took in <c>Server-Timing</c>. A time measured by the caller includes its own startup and HTTP.</summary>
    private static async ValueTask<object?> Timed(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        var start = Stopwatch.GetTimestamp();
        var result = await next(context);
        if (!context.HttpContext.Response.HasStarted)
        {
            context.HttpContext.Response.Headers["Server-Timing"] = string.Create(CultureInfo.InvariantCulture, $"{NodeTiming};dur={Stopwatch.GetElapsedTime(start).TotalMilliseconds:0.###}");
        }

        return result;
    }

    /// <summary>Answers invalid requests with status 400 and the reason.</summary>
    private static async ValueTask<object?> BadRequests(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        try
        {
            return context.Arguments.OfType<ICheckedRequest>().FirstOrDefault()?.Problem() is { } problem
                ? Results.BadRequest(new { error = problem })
                : await next(context);
        }
        catch (ArgumentException exception)
        {
            // Remove the parameter name that .NET appends for developers.
            return Results.BadRequest(new { error = exception.Message.Split(" (Parameter ")[0] });
        }
    }
}
