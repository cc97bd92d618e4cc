using System.Text.Json;
using Chirps.Hosting.Http;

namespace Chirps.Silo.Commands.Client;

/// <summary>Reads the members in a response. Scripts ask for them often, and compiling the serializer for these records would take a third of such a command's time.</summary>
/// <remarks>A field that a node of another version omits has its default value.</remarks>
internal static class MembersJson
{
    /// <returns><see langword="null"/> if it is not the response of a node.</returns>
    public static MembersReply? Read(JsonElement json)
    {
        try
        {
            return new MembersReply(
                json.Id("node") ?? default,
                json.Text("cluster") ?? "",
                json.Field("at")?.GetDateTimeOffset() ?? default,
                json.Field("joined")?.GetBoolean() ?? false,
                json.Field("membershipVersion")?.GetUInt64() ?? 0,
                json.Field("localHealth")?.GetInt32() ?? 0,
                json.Text("transport") ?? "",
                ReadList(json.GetProperty("members"), ReadRow));
        }
        catch (Exception exception) when (exception is InvalidOperationException or FormatException or ArgumentException or KeyNotFoundException)
        {
            return null;
        }
    }

    private static MemberRow ReadRow(JsonElement json) => new(
        json.Id("id") ?? default,
        json.Field("isSelf")?.GetBoolean() ?? false,
        json.Field("state") is { } state ? Enum.Parse<MemberState>(state.ToString(), ignoreCase: true) : default,
        json.Text("address") ?? "",
        json.Field("generation")?.GetUInt64() ?? 0,
        json.Field("incarnation")?.GetUInt32() ?? 0,
        json.Field("since")?.GetDateTimeOffset() ?? default,
        json.Field("rttMilliseconds")?.GetDouble(),
        json.Field("phi")?.GetDouble() ?? 0,
        json.Text("link"),
        json.Id("accusedBy"))
    {
        KeyValues = json.Field("keyValues") is { } pairs ? ReadPairs(pairs) : null,
        Version = json.Text("version"),
        Streams = json.Field("streams")?.GetInt32() ?? 0,
        Roles = json.Field("roles") is { } roles ? ReadList(roles, static role => role.ToString()) : [],
        Zone = json.Text("zone") ?? "",
        Disk = json.Text("disk"),
    };

    private static List<T> ReadList<T>(JsonElement json, Func<JsonElement, T> read)
    {
        List<T> items = [];
        foreach (var item in json.EnumerateArray())
        {
            items.Add(read(item));
        }

        return items;
    }

    private static Dictionary<string, string> ReadPairs(JsonElement json)
    {
        Dictionary<string, string> pairs = [];
        foreach (var pair in json.EnumerateObject())
        {
            pairs[pair.Name] = pair.Value.ToString();
        }

        return pairs;
    }

    private static NodeId? Id(this JsonElement json, string name) => json.Text(name) is { } text ? new NodeId(text) : default(NodeId?);

    private static string? Text(this JsonElement json, string name) => json.Field(name)?.GetString();

    private static JsonElement? Field(this JsonElement json, string name) => json.TryGetProperty(name, out var value) && value.ValueKind != JsonValueKind.Null ? value : null;
}
