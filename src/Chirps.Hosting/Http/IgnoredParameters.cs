using System.Text.Json;
using System.Text.Json.Nodes;
using Chirps.Node;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting.Http;

/// <summary>Names the query parameters, and the body, that a route does not have. Routes of released versions must accept them.</summary>
internal static partial class IgnoredParameters
{
    public const string Header = "Chirps-Ignored-Parameters";

    private const string Body = "(body)";
    private const string WarningsField = "warnings";
    private const int NamesMax = 8;
    private const int NameLengthMax = 64;

    /// <summary>The metadata of routes that refuse to change something with such a request.</summary>
    public static object Refused { get; } = new();

    /// <summary>Returns the filter of a route. Every answer gets the header; a route that changes something also warns in its JSON and in the log.</summary>
    public static EndpointFilterDelegate Filter(EndpointFilterFactoryContext route, EndpointFilterDelegate next)
    {
        string[] known = [.. route.MethodInfo.GetParameters().Where(static parameter => IsOfQuery(parameter.ParameterType)).Select(static parameter => parameter.Name!)];
        return async context =>
        {
            var (http, request) = (context.HttpContext, context.HttpContext.Request);
            string[] ignored = [.. request.Query.Keys.Except(known, StringComparer.OrdinalIgnoreCase).Take(NamesMax).Select(Shorten)];
            if (HasIgnoredBody(http))
            {
                ignored = [.. ignored, Body];
            }

            if (ignored.Length == 0)
            {
                return await next(context);
            }

            http.Response.Headers[Header] = string.Join(", ", ignored.Select(Uri.EscapeDataString));
            if (HttpMethods.IsGet(request.Method))
            {
                return await next(context);
            }

            if (http.GetEndpoint()?.Metadata.Contains(Refused) == true)
            {
                throw new BadHttpRequestException($"{ignored[0]}: is unknown, so nothing was changed. The query can have {string.Join(", ", known)}");
            }

            LogIgnored(http.RequestServices.GetRequiredService<RepeatedWarnings>().CreateLogger(typeof(IgnoredParameters).FullName!), request.Method, request.Path, string.Join(", ", ignored));
            var warnings = ignored.Select(name => name == Body
                ? "the body was ignored: this route takes parameters only from the query."
                : $"the parameter '{name}' is unknown, and was ignored.{Similar.Hint(name, known)}");
            return WithWarnings(await next(context), warnings, http.RequestServices.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions);
        };
    }

    /// <summary>Many clients send <c>{}</c> where they have nothing to say.</summary>
    private static bool HasIgnoredBody(HttpContext http)
        => (http.Request.ContentLength > "{}".Length || http.Request.Headers.TransferEncoding.Count > 0) && http.GetEndpoint()?.Metadata.GetMetadata<IAcceptsMetadata>() is null;

    private static bool IsOfQuery(Type type) => type == typeof(string) || type == typeof(string[]) || (type.IsValueType && type != typeof(CancellationToken));

    private static string Shorten(string name) => string.Concat(name.EnumerateRunes().Take(NameLengthMax));

    /// <summary>Adds to the list <c>warnings</c> of a successful answer that is empty or a JSON object. Other answers stay as they are.</summary>
    private static object? WithWarnings(object? result, IEnumerable<string> warnings, JsonSerializerOptions json)
    {
        var body = result switch
        {
            null or EmptyHttpResult or Ok => new JsonObject(),
            IStatusCodeHttpResult { StatusCode: StatusCodes.Status200OK } and IValueHttpResult { Value: { } value } => ToJson(value),
            IResult => null,
            _ => ToJson(result),
        };
        if (body is null)
        {
            return result;
        }

        var list = (body[WarningsField] ??= new JsonArray()).AsArray();
        foreach (var warning in warnings)
        {
            list.Add((JsonNode)warning);
        }

        return Results.Text(body.ToJsonString(json), "application/json; charset=utf-8");

        JsonObject? ToJson(object value) => JsonSerializer.SerializeToNode(value, json.GetTypeInfo(value.GetType())) as JsonObject;
    }

    [LoggerMessage(2740, LogLevel.Warning, "{Method} {Path} has no parameter {Names}, so it runs without it")]
    private static partial void LogIgnored(ILogger logger, string method, PathString path, string names);
}
