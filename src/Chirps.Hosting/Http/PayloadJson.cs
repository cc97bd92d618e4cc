using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Chirps.Hosting.Http;

/// <summary>
/// Writes a JSON object whose fields <c>base64</c> and <c>text</c> hold a payload, in small parts. The serializer would keep each field in memory several times, and the
/// text of 16 MiB of zeros alone has 96 MiB.
/// </summary>
/// <param name="fields">The object. Its values of those two fields are ignored.</param>
/// <param name="payload">The payload.</param>
/// <param name="options">Decides which characters are escaped.</param>
internal sealed class PayloadJson(JsonElement fields, ReadOnlyMemory<byte> payload, JsonSerializerOptions options)
{
    public const string Base64Field = "base64";

    private const string TextField = "text";
    private const int SegmentBytes = 12 * 1024;

    /// <summary>Whether <c>text</c> has the payload if that is UTF-8. Otherwise, it is null.</summary>
    public bool HasText { get; init; }

    /// <summary>What is written before the object.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>What is written after the object.</summary>
    public string Suffix { get; init; } = "";

    public async Task WriteAsync(Stream output, CancellationToken cancellationToken)
    {
        foreach (var part in Parts())
        {
            await output.WriteAsync(part, cancellationToken);
        }
    }

    /// <summary>Returns UTF-8 that is split between characters. Each part is valid until the next one is requested. A small object is one part.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Parts()
    {
        var buffer = new ArrayBufferWriter<byte>();
        Encoding.UTF8.GetBytes(Prefix, buffer);
        using var writer = new Utf8JsonWriter(buffer, new JsonWriterOptions { Encoder = options.Encoder });
        writer.WriteStartObject();
        foreach (var field in fields.EnumerateObject())
        {
            var isText = field.NameEquals(TextField);
            if (!isText && !field.NameEquals(Base64Field))
            {
                field.WriteTo(writer);
                continue;
            }

            writer.WritePropertyName(field.Name);
            if (isText && !(HasText && Utf8.IsValid(payload.Span)))
            {
                writer.WriteNullValue();
                continue;
            }

            var rest = payload;
            for (; rest.Length > SegmentBytes; rest = rest[SegmentBytes..])
            {
                WriteSegment(writer, rest.Span[..SegmentBytes], isText, isLast: false);
                writer.Flush();
                yield return buffer.WrittenMemory;
                buffer.ResetWrittenCount();
            }

            WriteSegment(writer, rest.Span, isText, isLast: true);
        }

        writer.WriteEndObject();
        writer.Flush();
        Encoding.UTF8.GetBytes(Suffix, buffer);
        yield return buffer.WrittenMemory;
    }

    private static void WriteSegment(Utf8JsonWriter writer, ReadOnlySpan<byte> segment, bool isText, bool isLast)
    {
        if (isText)
        {
            writer.WriteStringValueSegment(segment, isLast);
        }
        else
        {
            writer.WriteBase64StringSegment(segment, isLast);
        }
    }
}
