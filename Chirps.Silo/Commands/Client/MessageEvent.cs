using System.Buffers;
using System.Buffers.Text;
using System.Text.Json;
using Chirps.Hosting.Http;

namespace Chirps.Silo.Commands.Client;

/// <summary>The data of an event, with its payload taken out. To parse it whole, <see cref="JsonElement"/> rents an array of its size, which the pool then keeps for each thread.</summary>
/// <param name="Fields">The JSON, with an empty field <c>base64</c>.</param>
/// <param name="Payload">The bytes of that field; empty if there is none.</param>
internal sealed record MessageEvent(JsonElement Fields, ReadOnlyMemory<byte> Payload)
{
    /// <exception cref="JsonException">The data is invalid.</exception>
    public static MessageEvent Parse(ReadOnlySpan<byte> data)
    {
        var reader = new Utf8JsonReader(data);
        while (reader.Read())
        {
            if (reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 } && reader.ValueTextEquals(PayloadJson.Base64Field))
            {
                reader.Read();
                byte[] fields = [.. data[..(int)reader.TokenStartIndex], .. "\"\""u8, .. data[(int)reader.BytesConsumed..]];
                return new MessageEvent(JsonElement.Parse(fields), reader.ValueIsEscaped ? reader.GetBytesFromBase64() : Decode(reader.ValueSpan));
            }
        }

        return new MessageEvent(JsonElement.Parse(data), default);
    }

    private static ReadOnlyMemory<byte> Decode(ReadOnlySpan<byte> base64)
    {
        var bytes = new byte[Base64.GetMaxDecodedFromUtf8Length(base64.Length)];
        var status = Base64.DecodeFromUtf8(base64, bytes, out _, out var length);
        return status == OperationStatus.Done ? bytes.AsMemory(0, length) : throw new JsonException("The payload is not Base64.");
    }
}
