using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;

namespace Chirps.Consensus.Wire;

/// <summary>The layout that all replies share on the wire. Only the records derived from <see cref="Reply"/> give its fields a meaning.</summary>
/// <param name="Kind">What is known about the request.</param>
/// <param name="Code">One byte.</param>
/// <param name="Number">Eight bytes.</param>
/// <param name="Text">A text with its length.</param>
/// <param name="Value">Bytes with their length.</param>
/// <param name="Extension">The remaining bytes, which version 1 of the protocol neither writes nor reads.</param>
internal sealed record ReplyFrame(AnswerKind Kind, StateCode Code = default, long Number = 0, string Text = "", ReadOnlyMemory<byte> Value = default, ReadOnlyMemory<byte> Extension = default)
{
    /// <returns>The frame; <see langword="null"/> if a field is missing.</returns>
    public static ReplyFrame? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var frame = new ReplyFrame((AnswerKind)reader.Byte(), (StateCode)reader.Byte(), reader.Int64(), reader.Text(), reader.Bytes(), reader.Rest());
        return reader.IsIntact ? frame : null;
    }

    public void Write(FieldWriter writer)
    {
        writer.Byte((byte)Kind);
        writer.Byte((byte)Code);
        writer.Int64(Number);
        writer.Text(Text);
        writer.Bytes(Value.Span);
        writer.Raw(Extension.Span);
    }

    /// <summary>Reads <see cref="Value"/> as a JSON array.</summary>
    /// <returns>The items; <see langword="null"/> if the JSON is not valid.</returns>
    public IReadOnlyList<T>? ReadArray<T>(JsonTypeInfo<IReadOnlyList<T>> type)
    {
        try
        {
            return JsonSerializer.Deserialize(Value.Span, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
