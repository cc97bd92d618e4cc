using System.Diagnostics.CodeAnalysis;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>The record fields that both dialects share.</summary>
internal static class RecordFields
{
    /// <summary>Appends the fields of a stream.</summary>
    public static void WriteStream(WireBuffer buffer, StreamInfo stream)
    {
        buffer.WriteUInt32(stream.Id);
        buffer.WriteUInt64(stream.CreatedMicroseconds);
        buffer.WriteUInt32(stream.Topics);
        buffer.WriteUInt64(stream.SizeBytes);
        buffer.WriteUInt64(stream.Messages);
        buffer.WriteName(stream.Name);
    }

    /// <summary>Reads the fields of a stream.</summary>
    public static bool TryReadStream(ref WireReader reader, [NotNullWhen(true)] out StreamInfo? stream)
    {
        stream = null;
        if (!reader.TryReadUInt32(out var id)
            || !reader.TryReadUInt64(out var created)
            || !reader.TryReadUInt32(out var topics)
            || !reader.TryReadUInt64(out var sizeBytes)
            || !reader.TryReadUInt64(out var messages)
            || !reader.TryReadName(out var name))
        {
            return false;
        }

        stream = new StreamInfo(id, created, topics, sizeBytes, messages, name);
        return true;
    }

    /// <summary>Appends the fields of a topic.</summary>
    /// <param name="buffer">The buffer to append to.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="replication">Whether the fields include the replication factor.</param>
    public static void WriteTopic(WireBuffer buffer, TopicInfo topic, bool replication)
    {
        buffer.WriteUInt32(topic.Id);
        buffer.WriteUInt64(topic.CreatedMicroseconds);
        buffer.WriteUInt32(topic.Partitions);
        buffer.WriteUInt64(topic.Settings.ExpiryMicroseconds);
        buffer.WriteByte((byte)topic.Settings.Compression);
        buffer.WriteUInt64(topic.Settings.SizeBytesMax);
        if (replication)
        {
            buffer.WriteByte(topic.Settings.ReplicationFactor);
        }

        buffer.WriteUInt64(topic.SizeBytes);
        buffer.WriteUInt64(topic.Messages);
        buffer.WriteName(topic.Name);
    }

    /// <summary>Reads the fields of a topic.</summary>
    /// <param name="reader">The reader to read from.</param>
    /// <param name="replication">Whether the fields include the replication factor.</param>
    /// <param name="topic">The topic.</param>
    public static bool TryReadTopic(ref WireReader reader, bool replication, [NotNullWhen(true)] out TopicInfo? topic)
    {
        topic = null;
        byte factor = 0;
        if (!reader.TryReadUInt32(out var id)
            || !reader.TryReadUInt64(out var created)
            || !reader.TryReadUInt32(out var partitions)
            || !reader.TryReadUInt64(out var expiry)
            || !reader.TryReadByte(out var compression)
            || !reader.TryReadUInt64(out var sizeMax)
            || (replication && !reader.TryReadByte(out factor))
            || !reader.TryReadUInt64(out var sizeBytes)
            || !reader.TryReadUInt64(out var messages)
            || !reader.TryReadName(out var name))
        {
            return false;
        }

        var settings = new TopicSettings { Compression = (CompressionKind)compression, ExpiryMicroseconds = expiry, SizeBytesMax = sizeMax, ReplicationFactor = factor };
        topic = new TopicInfo(id, created, partitions, settings, sizeBytes, messages, name);
        return true;
    }

    /// <summary>Appends the fields of a topic whose settings are all encoded as options.</summary>
    public static void WriteBareTopic(WireBuffer buffer, TopicInfo topic)
    {
        buffer.WriteUInt32(topic.Id);
        buffer.WriteUInt64(topic.CreatedMicroseconds);
        buffer.WriteUInt32(topic.Partitions);
        buffer.WriteUInt64(topic.SizeBytes);
        buffer.WriteUInt64(topic.Messages);
        buffer.WriteName(topic.Name);
    }

    /// <summary>Reads the fields of a topic whose settings are all encoded as options.</summary>
    public static bool TryReadBareTopic(ref WireReader reader, [NotNullWhen(true)] out TopicInfo? topic)
    {
        // The fields have the same layout as those of a stream.
        topic = TryReadStream(ref reader, out var fields)
            ? new TopicInfo(fields.Id, fields.CreatedMicroseconds, fields.Topics, TopicSettings.Default, fields.SizeBytes, fields.Messages, fields.Name)
            : null;
        return topic is not null;
    }

    /// <summary>Appends the fields of a user.</summary>
    public static void WriteUser(WireBuffer buffer, UserInfo user)
    {
        buffer.WriteUInt32(user.Id);
        buffer.WriteUInt64(user.CreatedMicroseconds);
        buffer.WriteByte(user.Status);
        buffer.WriteName(user.Name);
    }

    /// <summary>Reads the fields of a user.</summary>
    public static bool TryReadUser(ref WireReader reader, [NotNullWhen(true)] out UserInfo? user)
    {
        user = null;
        if (!reader.TryReadUInt32(out var id) || !reader.TryReadUInt64(out var created) || !reader.TryReadByte(out var status) || !reader.TryReadName(out var name))
        {
            return false;
        }

        user = new UserInfo(id, created, status, name);
        return true;
    }
}
