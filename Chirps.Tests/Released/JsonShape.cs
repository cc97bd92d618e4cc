using System.Text.Json;

namespace Chirps.Tests.Released;

/// <summary>Compares JSON responses by what programs depend on: the names of fields and the types of their values.</summary>
internal static class JsonShape
{
    /// <summary>Returns the fields of a recorded response that are missing today or have another type. A null matches any type.</summary>
    public static IReadOnlyList<string> Missing(JsonElement recorded, JsonElement today, string path = "$")
    {
        if (recorded.ValueKind == JsonValueKind.Null || today.ValueKind == JsonValueKind.Null)
        {
            return [];
        }

        if (Type(recorded) != Type(today))
        {
            return [$"{path} was {Type(recorded)}, and is {Type(today)}"];
        }

        return recorded.ValueKind switch
        {
            JsonValueKind.Object => [.. recorded.EnumerateObject()
                .SelectMany(field => today.TryGetProperty(field.Name, out var value) ? Missing(field.Value, value, $"{path}.{field.Name}") : [$"{path}.{field.Name} is gone"])],
            JsonValueKind.Array => [.. recorded.EnumerateArray().SelectMany(item => Closest(item, today, $"{path}[]"))],
            _ => [],
        };
    }

    /// <summary>Compares an element with the most similar one, because the elements of an array may differ.</summary>
    private static IReadOnlyList<string> Closest(JsonElement recorded, JsonElement today, string path)
        => today.EnumerateArray().Select(item => Missing(recorded, item, path)).MinBy(missing => missing.Count) ?? [$"{path} is empty"];

    private static string Type(JsonElement value) => value.ValueKind is JsonValueKind.True or JsonValueKind.False ? "Boolean" : $"{value.ValueKind}";
}
