using System.Text.Json;
using System.Text.Json.Serialization;

namespace Chirps.Channels.Steering;

/// <summary>What was decided about a group: a message of the <see cref="SteeringLog"/>. The format is documented in <c>docs/contributors/wire-format.md</c>.</summary>
internal sealed record SteeringRecord(string Channel, string Group)
{
    /// <summary>A record counts only if this is higher than in the last one of its group. So of two concurrent changes, the first one applies.</summary>
    public long Revision { get; init; }

    public bool Paused { get; init; }

    /// <summary>Where the group began, or was last moved to.</summary>
    public GroupPosition? Position { get; init; }

    /// <returns><see langword="null"/> if the bytes are not a record.</returns>
    public static SteeringRecord? Parse(ReadOnlySpan<byte> json)
    {
        try
        {
            var record = JsonSerializer.Deserialize(json, SteeringJson.Default.SteeringRecord);
            return record is { Channel: not null, Group: not null, Position: null or { Id: not null, Partitions: not null } } ? record : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, SteeringJson.Default.SteeringRecord);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(SteeringRecord))]
[JsonSerializable(typeof(NodeWork))]
internal sealed partial class SteeringJson : JsonSerializerContext;
