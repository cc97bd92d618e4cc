using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Chirps;

/// <summary>Serializes messages as JSON, which <c>chirps replay</c>, the status page and programs in other languages can read.</summary>
/// <remarks>In trimmed and Native AOT programs, pass the options of your <c>JsonSerializerContext</c>.</remarks>
/// <param name="options">The JSON options; <see langword="null"/> for <see cref="JsonSerializerOptions.Web"/>: camel case names, matched case-insensitively.</param>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Trimmed programs have no reflection for JSON. There, the options need a TypeInfoResolver, and JsonSerializer says so.")]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Trimmed programs have no reflection for JSON. There, the options need a TypeInfoResolver, and JsonSerializer says so.")]
public sealed class JsonMeshSerializer(JsonSerializerOptions? options = null) : IMeshSerializer
{
    [ThreadStatic]
    private static Utf8JsonWriter? _writer;

    private readonly JsonSerializerOptions _options = options ?? JsonSerializerOptions.Web;

    /// <inheritdoc />
    public void Write<T>(T value, IBufferWriter<byte> output)
    {
        var writer = _writer ??= new Utf8JsonWriter(output);
        _writer = null; // a converter may serialize a message itself, and needs another writer then
        writer.Reset(output);
        JsonSerializer.Serialize(writer, value, _options);
        writer.Flush();
        writer.Reset(Stream.Null);
        _writer = writer;
    }

    /// <inheritdoc />
    public T Read<T>(ReadOnlySpan<byte> bytes) => JsonSerializer.Deserialize<T>(bytes, _options)!;
}
