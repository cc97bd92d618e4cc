using System.Buffers;
using Orleans.Serialization;

namespace Chirps.Grains.Nodes;

/// <summary>Serializes messages with Orleans' serializer.</summary>
/// <remarks>Values are written as <see cref="object"/>, so that each names its type. Otherwise a receiver of another type would match the members by their numbers, without an error.</remarks>
internal sealed class OrleansMeshSerializer(Serializer serializer) : IMeshSerializer, IReadsJson
{
    /// <summary>The bits of Orleans' first byte that have the id of the field. They are zero for a whole value.</summary>
    private const int FieldIdMask = 0b111;

    private static readonly SearchValues<byte> _number = SearchValues.Create("0123456789.eE+-"u8);

    private readonly JsonMeshSerializer _json = new();

    public void Write<T>(T value, IBufferWriter<byte> output) => serializer.Serialize<object?, IBufferWriter<byte>>(value, output);

    public T Read<T>(ReadOnlySpan<byte> bytes) => Deserialize(bytes) switch
    {
        T value => value,
        null when default(T) is null => default!,
        var other => throw new InvalidCastException($"The message is {other?.GetType().ToString() ?? "null"}, not {typeof(T)}."),
    };

    public JsonMeshSerializer? JsonReaderOf(ReadOnlySpan<byte> bytes)
    {
        // Of the characters that begin a JSON value, only 0 and 8 can also be Orleans' first byte. A space would be a value that does not name its type.
        var isJson = !bytes.ContainsAnyExcept(_number) || (bytes[0] & FieldIdMask) != 0 || bytes[0] == ' ';
        return isJson ? _json : null;
    }

    private object? Deserialize(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return serializer.Deserialize<object?>(bytes);
        }
        catch (UnsupportedWireTypeException exception)
        {
            throw new FormatException("The message has a class that this silo does not know, or a member whose type has changed. A class needs [Alias] before it is renamed or moved.", exception);
        }
    }
}
