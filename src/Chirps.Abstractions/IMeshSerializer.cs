using System.Buffers;

namespace Chirps;

/// <summary>
/// Serializes the messages of <see cref="IMesh"/> that are neither bytes nor text. The default is <see cref="JsonMeshSerializer"/>. Register another one with <c>AddSingleton</c>, or for a
/// single topic with <c>AddKeyedSingleton</c> and the topic as the key.
/// </summary>
public interface IMeshSerializer
{
    /// <summary>Serializes a value.</summary>
    void Write<T>(T value, IBufferWriter<byte> output);

    /// <summary>Deserializes a value. Throws any exception if the bytes are not valid.</summary>
    /// <param name="bytes">The serialized value. Valid only during the call.</param>
    T Read<T>(ReadOnlySpan<byte> bytes);
}
