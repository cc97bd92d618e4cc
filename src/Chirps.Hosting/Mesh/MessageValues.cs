using System.Buffers;
using System.Collections.Frozen;
using System.Text;
using Chirps.Node;
using Chirps.Payloads;

namespace Chirps.Hosting;

/// <summary>Converts messages to bytes and back: bytes and text directly, everything else with the serializer of the topic.</summary>
/// <param name="common">The default serializer.</param>
/// <param name="byTopic">The serializers for single topics.</param>
/// <param name="warnings">Reports what is lost on the way.</param>
internal sealed class MessageValues(IMeshSerializer common, IReadOnlyDictionary<string, IMeshSerializer> byTopic, TypeWarnings warnings)
{
    private static readonly UTF8Encoding _text = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly FrozenDictionary<string, IMeshSerializer> _byTopic = byTopic.ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>Returns whether a type holds the bytes of a message as they are.</summary>
    public static bool IsBytes<T>() => typeof(T) == typeof(byte[]) || typeof(T) == typeof(ReadOnlyMemory<byte>) || typeof(T) == typeof(Memory<byte>) || typeof(T) == typeof(ArraySegment<byte>);

    /// <summary>Serializes a message. Dispose the result when the message was sent.</summary>
    /// <exception cref="ArgumentNullException">The byte array or the string is null.</exception>
    public EncodedValue Write<T>(string topic, T value)
    {
        // For each T, the JIT compiler keeps only one branch and removes the boxing.
        if (typeof(T) == typeof(ReadOnlyMemory<byte>))
        {
            return new EncodedValue((ReadOnlyMemory<byte>)(object)value!);
        }

        if (typeof(T) == typeof(Memory<byte>))
        {
            return new EncodedValue((Memory<byte>)(object)value!);
        }

        if (typeof(T) == typeof(ArraySegment<byte>))
        {
            return new EncodedValue((ArraySegment<byte>)(object)value!);
        }

        if (typeof(T) == typeof(byte[]))
        {
            ArgumentNullException.ThrowIfNull(value);
            return new EncodedValue((byte[])(object)value);
        }

        var output = new PooledBytes();
        if (typeof(T) == typeof(string))
        {
            ArgumentNullException.ThrowIfNull(value);
            output.Advance(_text.GetBytes((string)(object)value, output.GetSpan(_text.GetByteCount((string)(object)value))));
        }
        else
        {
            Serialize(topic, value, output);
        }

        return new EncodedValue(output.Written, output);
    }

    /// <summary>Serializes a reply.</summary>
    /// <returns><see langword="null"/> for a null string or byte array, which no bytes can stand for.</returns>
    public EncodedValue? WriteReply<T>(string topic, T value) => (typeof(T) == typeof(string) || typeof(T) == typeof(byte[])) && value is null ? null : Write(topic, value);

    /// <summary>Deserializes a request, a reply or a key-value, for which <see langword="null"/> is an ordinary value. Any exception means that the bytes are not valid.</summary>
    public T Read<T>(string topic, ReadOnlyMemory<byte> bytes)
    {
        if (IsBytes<T>())
        {
            return Wrap<T>(bytes.Span.ToOwnArray());
        }

        return typeof(T) == typeof(string) ? (T)(object)_text.GetString(bytes.Span) : Deserialize<T>(topic, bytes.Span);
    }

    /// <summary>Deserializes a message of a topic or a channel. Any exception means that the bytes are not valid.</summary>
    public T ReadMessage<T>(string topic, ReadOnlyMemory<byte> bytes)
    {
        var value = Read<T>(topic, bytes);
        if (!typeof(T).IsValueType && value is null && typeof(T).Unwrapped() == typeof(T))
        {
            warnings.ReportNull(topic, typeof(T));
        }

        return value;
    }

    /// <inheritdoc cref="ReadMessage{T}(string, ReadOnlyMemory{byte})" />
    public T ReadMessage<T>(InboundMessage message) => IsBytes<T>() && message.OwnArray is { } own ? Wrap<T>(own) : ReadMessage<T>(message.Topic, message.Payload);

    private void Serialize<T>(string topic, T value, PooledBytes output)
    {
        var serializer = Of(topic);
        if (serializer is not JsonMeshSerializer json)
        {
            serializer.Write(value, output);
            return;
        }

        foreach (var omission in json.WriteChecked(value, output))
        {
            warnings.ReportOmission(topic, omission);
        }
    }

    private T Deserialize<T>(string topic, ReadOnlySpan<byte> bytes)
    {
        var serializer = Of(topic);
        var json = serializer as JsonMeshSerializer ?? (serializer as IReadsJson)?.JsonReaderOf(bytes);
        if (json is null)
        {
            return serializer.Read<T>(bytes);
        }

        var value = json.ReadChecked<T>(bytes, out var mismatch);
        if (mismatch != Mismatch.None)
        {
            warnings.ReportMismatch(topic, typeof(T), mismatch, json, bytes);
        }

        return value;
    }

    private static T Wrap<T>(byte[] bytes)
    {
        if (typeof(T) == typeof(ReadOnlyMemory<byte>))
        {
            return (T)(object)(ReadOnlyMemory<byte>)bytes;
        }

        if (typeof(T) == typeof(Memory<byte>))
        {
            return (T)(object)(Memory<byte>)bytes;
        }

        return typeof(T) == typeof(ArraySegment<byte>) ? (T)(object)new ArraySegment<byte>(bytes) : (T)(object)bytes;
    }

    // Dead letters are what was sent to the topic.
    private IMeshSerializer Of(string topic)
        => _byTopic.GetValueOrDefault(topic) ?? (topic.EndsWith(DeadLetters.Suffix, StringComparison.Ordinal) ? _byTopic.GetValueOrDefault(topic[..^DeadLetters.Suffix.Length], common) : common);
}

/// <summary>A serialized message. Releases its buffer when disposed.</summary>
internal readonly struct EncodedValue(ReadOnlyMemory<byte> bytes, PooledBytes? buffer = null) : IDisposable
{
    public ReadOnlyMemory<byte> Bytes => bytes;

    /// <summary>Holds the bytes; <see langword="null"/> if they belong to the caller.</summary>
    public IDisposable? Buffer => buffer;

    /// <summary>Returns this value, or a copy if the bytes belong to the caller.</summary>
    public EncodedValue Owned()
    {
        if (buffer is not null)
        {
            return this;
        }

        var copy = new PooledBytes();
        copy.Write(bytes.Span);
        return new EncodedValue(copy.Written, copy);
    }

    public void Dispose() => buffer?.Dispose();
}
