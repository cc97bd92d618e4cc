using System.Text.Json.Serialization;

namespace Chirps.Hosting;

/// <summary>The JSON types that nodes exchange. The serializers are source-generated, because trimmed programs have no reflection for JSON.</summary>
[JsonSerializable(typeof(Reach[]))]
[JsonSerializable(typeof(KeysChange))]
internal sealed partial class NodeJson : JsonSerializerContext;
