using Newtonsoft.Json;
using Newtonsoft.Json.Linq;

namespace Chirps.Grains;

/// <summary>
/// Keeps the payloads of messages in grain state. Json.NET stores only the length of a <see cref="ReadOnlyMemory{T}"/>. This writes an object too, which older silos read as empty, as before.
/// </summary>
internal sealed class GrainStateBytes : JsonConverter<ReadOnlyMemory<byte>>
{
    private const string Name = "Base64";

    public override void WriteJson(JsonWriter writer, ReadOnlyMemory<byte> value, JsonSerializer serializer)
        => new JObject { [Name] = Convert.ToBase64String(value.Span) }.WriteTo(writer);

    public override ReadOnlyMemory<byte> ReadJson(JsonReader reader, Type objectType, ReadOnlyMemory<byte> existingValue, bool hasExistingValue, JsonSerializer serializer)
        => (byte[]?)(JToken.Load(reader) as JObject)?[Name];
}
