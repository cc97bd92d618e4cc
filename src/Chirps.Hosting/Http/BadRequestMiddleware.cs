using System.Reflection;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http.Metadata;

namespace Chirps.Hosting.Http;

/// <summary>Answers requests that cannot be parsed with status 400 and a body that names the invalid field and the expected value.</summary>
internal static class BadRequestMiddleware
{
    public static void UseBadRequestBodies(this IApplicationBuilder app) => app.Use(next => context => InvokeAsync(context, next));

    public static async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            BodyCharset.Normalize(context.Request);
            await next(context);
        }
        catch (BadHttpRequestException exception) when (!context.Response.HasStarted)
        {
            var fields = context.GetEndpoint()?.Metadata.GetMetadata<IAcceptsMetadata>()?.RequestType?.GetProperties() ?? [];
            context.Response.StatusCode = exception.StatusCode;

            // The parser has left the body half read. If the client disconnects now, Kestrel's read of the next request fails with a warning.
            if (exception.InnerException is JsonException && HttpProtocol.IsHttp11(context.Request.Protocol))
            {
                context.Response.Headers.Connection = "close";
            }

            await context.Response.WriteAsJsonAsync(new { error = Describe(exception, fields) }, context.RequestAborted);
        }
    }

    private static string Describe(BadHttpRequestException exception, PropertyInfo[] fields)
    {
        if (exception.InnerException is not JsonException json)
        {
            return exception.Message.StartsWith("Implicit body", StringComparison.Ordinal) ? "the body must be a JSON object" : exception.Message;
        }

        if (json.GetBaseException() is DecoderFallbackException)
        {
            return "the body is not valid UTF-8";
        }

        var name = json.Path?.TrimStart('$', '.') ?? "";
        if (name.Length == 0)
        {
            return $"the body is not a valid JSON object (line {json.LineNumber + 1}, byte {json.BytePositionInLine + 1}). It must be uncompressed UTF-8";
        }

        var field = Array.Find(fields, field => field.Name.Equals(name.Split('[', '.')[0], StringComparison.OrdinalIgnoreCase));
        if (field?.PropertyType == typeof(MessageHeaders))
        {
            return $"{name}: {json.InnerException?.Message ?? "must be an object whose values are strings"}";
        }

        return field is null
            ? $"{name}: unknown field; known fields are {string.Join(", ", fields.Select(known => JsonNamingPolicy.CamelCase.ConvertName(known.Name)))}"
            : $"{name}: {Expected(Nullable.GetUnderlyingType(field.PropertyType) ?? field.PropertyType)}";
    }

    private static string Expected(Type type) => type switch
    {
        { IsEnum: true } => $"must be one of {string.Join(", ", Enum.GetNames(type))}",
        _ when type == typeof(int) => "must be an integer",
        _ when type == typeof(double) => "must be a number",
        _ when type == typeof(bool) => "must be true or false",
        _ when type == typeof(string) => "must be a string",
        _ when type == typeof(Guid) => "must be a UUID",
        _ when type == typeof(NodeId) => "must be a node id",
        _ => "must be a list of strings",
    };
}
