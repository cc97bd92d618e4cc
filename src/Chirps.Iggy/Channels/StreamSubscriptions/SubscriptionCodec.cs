namespace Chirps.Channels.StreamSubscriptions;

/// <summary>Converts between records and messages. The format is documented in <c>docs/contributors/wire-format.md</c>.</summary>
internal static class SubscriptionCodec
{
    private const int MessageBytes = 256 * 1024;
    private const int IdBytes = 16;
    private const int RenewedFlag = 1;
    private const int OwnStoreFlag = 2;

    private enum Kind : byte
    {
        Ended,
        Explicit,
        Class,
        Position,
    }

    /// <summary>Packs records into messages.</summary>
    public static IEnumerable<byte[]> Write(IEnumerable<SubscriptionRecord> records)
    {
        using MemoryStream message = new(), body = new();
        using BinaryWriter writer = new(message, System.Text.Encoding.UTF8), bodyWriter = new(body, System.Text.Encoding.UTF8);
        foreach (var record in records)
        {
            body.SetLength(0);
            writer.Write((byte)WriteBody(bodyWriter, record));
            writer.Write(record.Stream);
            writer.Write(record.Id.ToByteArray(bigEndian: true));
            writer.Write(record.Version);
            WriteBytes(writer, body.GetBuffer().AsSpan(0, (int)body.Length));
            if (message.Length >= MessageBytes)
            {
                yield return message.ToArray();
                message.SetLength(0);
            }
        }

        if (message.Length > 0)
        {
            yield return message.ToArray();
        }
    }

    /// <returns><see langword="null"/> if the message is not made of records.</returns>
    public static List<SubscriptionRecord>? Read(byte[] message)
    {
        using var reader = new BinaryReader(new MemoryStream(message));
        var (records, names) = (new List<SubscriptionRecord>(), new HashSet<string>());
        try
        {
            while (reader.BaseStream.Position < message.Length)
            {
                records.Add(ReadRecord(reader, names));
            }

            return records;
        }
        catch (Exception exception) when (exception is IOException or FormatException or ArgumentException)
        {
            return null;
        }
    }

    private static Kind WriteBody(BinaryWriter writer, SubscriptionRecord record)
    {
        switch (record)
        {
            case ExplicitRecord one:
                writer.Write(one.Class);
                WriteBytes(writer, one.Key);
                writer.Write(one.Cluster);
                writer.Write(one.Run);
                writer.Write(one.Origin.ToByteArray(bigEndian: true));
                writer.Write(one.After.Sequence);
                writer.Write(one.After.Ticks);
                writer.Write(one.Filter);
                WriteBytes(writer, one.ExactStream);
                var flags = one.IsRenewed ? RenewedFlag : 0;
                writer.Write((byte)(one.IsInOwnStore ? flags | OwnStoreFlag : flags));
                return Kind.Explicit;
            case ClassRecord one:
                writer.Write(one.Class);
                writer.Write(one.Bindings);
                writer.Write(one.Cluster);
                writer.Write(one.AbsentSince?.UtcTicks ?? 0);
                return Kind.Class;
            case PositionRecord one:
                writer.Write(one.Sequence);
                writer.Write(one.Index);
                writer.Write(one.Until);
                return Kind.Position;
            case UnknownRecord one:
                writer.Write(one.Body);
                return (Kind)one.Kind;
            default:
                return Kind.Ended;
        }
    }

    private static ExplicitRecord WithFlags(ExplicitRecord record, byte flags) => record with { IsRenewed = (flags & RenewedFlag) != 0, IsInOwnStore = (flags & OwnStoreFlag) != 0 };

    private static SubscriptionRecord ReadRecord(BinaryReader reader, HashSet<string> names)
    {
        var (kind, stream, id, version, length) = (reader.ReadByte(), reader.ReadString(), ReadId(reader), reader.ReadInt64(), ReadLength(reader));
        var end = reader.BaseStream.Position + length;
        SubscriptionRecord record = (Kind)kind switch
        {
            Kind.Ended => new EndedRecord(stream, id),
            Kind.Explicit => WithFlags(new ExplicitRecord(stream, id, ReadName(), reader.ReadBytes(ReadLength(reader)), ReadName())
            {
                Run = reader.ReadInt64(),
                Origin = ReadId(reader),
                After = (reader.ReadInt64(), reader.ReadInt64()),
                Filter = reader.ReadString(),
                ExactStream = reader.ReadBytes(ReadLength(reader)),
            }, reader.ReadByte()),
            Kind.Class => new ClassRecord(id, ReadName(), reader.ReadString(), ReadName())
            {
                AbsentSince = reader.ReadInt64() is > 0 and var ticks ? new DateTimeOffset(ticks, TimeSpan.Zero) : null,
            },
            Kind.Position => new PositionRecord(stream, id, reader.ReadInt64(), reader.ReadInt32(), reader.ReadUInt64()),
            _ => new UnknownRecord(stream, id, kind, reader.ReadBytes(length)),
        };
        reader.BaseStream.Position = reader.BaseStream.Position <= end ? end : throw new EndOfStreamException();
        return record with { Version = version };

        // Most records have the same class and cluster, and share one copy of these names.
        string ReadName()
        {
            var name = reader.ReadString();
            names.Add(name);
            return names.TryGetValue(name, out var shared) ? shared : name;
        }
    }

    private static void WriteBytes(BinaryWriter writer, ReadOnlySpan<byte> bytes)
    {
        writer.Write7BitEncodedInt(bytes.Length);
        writer.Write(bytes);
    }

    private static int ReadLength(BinaryReader reader)
        => reader.Read7BitEncodedInt() is >= 0 and var length && length <= reader.BaseStream.Length - reader.BaseStream.Position ? length : throw new EndOfStreamException();

    private static Guid ReadId(BinaryReader reader)
    {
        Span<byte> id = stackalloc byte[IdBytes];
        reader.BaseStream.ReadExactly(id);
        return new Guid(id, bigEndian: true);
    }
}
