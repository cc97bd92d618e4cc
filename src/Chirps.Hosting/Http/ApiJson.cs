using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting.Http;

/// <summary>The JSON format of the HTTP API: enumerations and node ids are names, and unknown fields are rejected.</summary>
internal static class ApiJson
{
    public static void AddApiJson(this IServiceCollection services) => services.Configure<JsonOptions>(Configure);

    public static void Configure(JsonOptions json)
    {
        json.SerializerOptions.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow;
        json.SerializerOptions.Converters.Add(new NodeIdJsonConverter());
        json.SerializerOptions.Converters.Add(new JsonStringEnumConverter());
    }
}
