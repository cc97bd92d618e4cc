using System.Text.Json.Serialization;

namespace Chirps.Consensus.Wire;

/// <summary>The JSON in replies, without reflection, so that it works in trimmed programs.</summary>
[JsonSerializable(typeof(IReadOnlyList<long>), TypeInfoPropertyName = "Numbers")]
[JsonSerializable(typeof(IReadOnlyList<LeaseRow>), TypeInfoPropertyName = "Rows")]
[JsonSerializable(typeof(IReadOnlyList<ValueRow>), TypeInfoPropertyName = "Values")]
internal sealed partial class ReplyJson : JsonSerializerContext;
