namespace Chirps.Iggy.Protocol;

/// <summary>
/// The leading fields of every request about a consumer: consumer, stream, topic and an optional partition, which always takes
/// five bytes (a flag and 32 bits).
/// </summary>
internal static class ConsumerTarget
{
    /// <summary>Appends the fields.</summary>
    public static void Write(WireBuffer buffer, IggyConsumer consumer, IggyIdentifier stream, IggyIdentifier topic, uint? partition)
    {
        consumer.Write(buffer);
        stream.Write(buffer);
        topic.Write(buffer);
        buffer.WriteFlag(partition is not null);
        buffer.WriteUInt32(partition ?? 0);
    }

    /// <summary>Reads the fields.</summary>
    public static bool TryRead(ref WireReader reader, out IggyConsumer consumer, out IggyIdentifier stream, out IggyIdentifier topic, out uint? partition)
    {
        (stream, topic, partition) = (default, default, null);
        if (!IggyConsumer.TryRead(ref reader, out consumer) || !IggyIdentifier.TryRead(ref reader, out stream) || !IggyIdentifier.TryRead(ref reader, out topic))
        {
            return false;
        }

        var read = reader.TryReadFlag(out var present) & reader.TryReadUInt32(out var value);
        partition = present ? value : null;
        return read;
    }
}
