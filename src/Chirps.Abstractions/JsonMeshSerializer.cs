using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Unicode;
using Chirps.Payloads;

namespace Chirps;

/// <summary>Serializes messages as JSON, which <c>chirps replay</c>, the status page and programs in other languages can read.</summary>
/// <remarks>In trimmed and Native AOT programs, pass the options of your <c>JsonSerializerContext</c>.</remarks>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Trimmed programs have no reflection for JSON. There, the options need a TypeInfoResolver, and JsonSerializer says so.")]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Trimmed programs have no reflection for JSON. There, the options need a TypeInfoResolver, and JsonSerializer says so.")]
public sealed class JsonMeshSerializer : IMeshSerializer
{
    private readonly JsonSerializerOptions _writing;
    private readonly JsonSerializerOptions _reading;
    private readonly ExpectedShapes _shapes;

    /// <summary><see langword="null"/> with the default contracts, which report omissions while they write.</summary>
    private readonly PredictedOmissions? _predicted;

    /// <summary>Creates a serializer.</summary>
    /// <param name="options">
    /// The JSON options, which are used unchanged. With <see langword="null"/>, names are in camel case and matched case-insensitively, as in <see cref="JsonSerializerOptions.Web"/>, and a message
    /// also has its public fields, the discriminator that a polymorphic base declares, and the members of the run-time type where the declared type is an interface or abstract.
    /// </param>
    public JsonMeshSerializer(JsonSerializerOptions? options = null)
    {
        if (JsonSerializer.IsReflectionEnabledByDefault && RuntimeFeature.IsDynamicCodeSupported && options is null)
        {
            (_writing, _reading) = (DefaultContracts.ByRuntimeType, DefaultContracts.ByDeclaredType);
        }
        else
        {
            _writing = _reading = options ?? JsonSerializerOptions.Web;
            _predicted = new PredictedOmissions(_writing);
        }

        _shapes = new ExpectedShapes(_reading);
    }

    /// <inheritdoc />
    /// <exception cref="NotSupportedException">The value has state, and the default options would write none of it.</exception>
    public void Write<T>(T value, IBufferWriter<byte> output)
    {
        using var buffer = new PooledBytes();
        WriteChecked(value, buffer);
        output.Write(buffer.Written.Span);
    }

    /// <inheritdoc />
    /// <exception cref="JsonException">The bytes are not valid, or are an object that shares no member with <typeparamref name="T"/>.</exception>
    public T Read<T>(ReadOnlySpan<byte> bytes) => ReadChecked<T>(bytes, out _);

    /// <summary>Serializes a value into an empty buffer, and returns what was left out.</summary>
    internal Omission[] WriteChecked<T>(T value, PooledBytes output)
    {
        var omissions = WriteSession.Write(value, output, _writing);
        return _predicted?.Of(value) ?? omissions;
    }

    /// <summary>Deserializes a value, and tells how the message differs from its type.</summary>
    internal T ReadChecked<T>(ReadOnlySpan<byte> bytes, out Mismatch mismatch)
    {
        T value;
        try
        {
            value = JsonSerializer.Deserialize<T>(bytes, _reading)!;
        }
        catch (JsonException exception) when (IsBinary(bytes))
        {
            throw new JsonException("The message is not JSON in UTF-8. If its sender calls UseChirpsOrleansSerializer or registers an IMeshSerializer, do the same on this node.", exception);
        }

        var shape = _shapes.Of(typeof(T));
        mismatch = shape is null || ExactMatch.IsMatch(bytes, shape) ? Mismatch.None : ShapeComparison.Compare(bytes, shape);
        return value;
    }

    /// <summary>Names the members in which a readable message differs from a type.</summary>
    internal string DescribeMismatch(ReadOnlySpan<byte> bytes, Type type) => ShapeComparison.Describe(bytes, _shapes.Of(type));

    private static bool IsBinary(ReadOnlySpan<byte> bytes) => bytes.ContainsAnyInRange((byte)'\0', (byte)'\b') || !Utf8.IsValid(bytes);
}
