using System.Buffers.Binary;
using System.ComponentModel;
using System.Text;
using Chirps.Channels.Format;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node.Tracing;

namespace Chirps.Iggy.Backend;

/// <summary>Converts durable messages to Iggy messages: the payload is unchanged, everything else is in user headers. The format is documented in <c>docs/contributors/durable-format.md</c>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DurableCodec
{
    /// <summary>The header of the message id: 16 bytes in the order of its text.</summary>
    public const string IdKey = "chirps.id";

    /// <summary>The header of the sender: text.</summary>
    public const string SenderKey = "chirps.from";

    /// <summary>The header of the topic: text.</summary>
    public const string TopicKey = "chirps.topic";

    /// <summary>The header of the hybrid timestamp: unsigned 64-bit integer.</summary>
    public const string TimestampKey = "chirps.hlc";

    /// <summary>The header of the target: text. Only in messages to one node.</summary>
    public const string TargetKey = "chirps.to";

    /// <summary>The header of the ordering key: text. Only if the sender has set one.</summary>
    public const string OrderingKeyKey = "chirps.key";

    /// <summary>The header of the trace: W3C Trace Context as text. Only in messages that belong to a trace. Invalid values are ignored.</summary>
    public const string TraceKey = "traceparent";

    /// <summary>The header of the only group that should handle the message: text. Only in dead letters that were resent.</summary>
    public const string GroupKey = "chirps.group";

    /// <summary>The header of the id that handlers see, if <see cref="IdKey"/> has a new one. Only in dead letters that were resent.</summary>
    /// <remarks>It cannot be the other way around: 0.4.0 derives the id of a dead letter from <see cref="IdKey"/>, so the server would drop the second one of a message.</remarks>
    private const string OriginalIdKey = "chirps.original";

    private const string OriginalPartitionKey = "chirps.original.partition";
    private const string OriginalOffsetKey = "chirps.original.offset";
    private const int IdBytes = 16;

    /// <summary>Creates an Iggy message. It references <paramref name="payload"/>, which must not be modified until the message is sent.</summary>
    /// <exception cref="ArgumentException">The id is empty, or a text does not have 1 to 255 bytes.</exception>
    public static IggyMessage ToIggy(in DurableHeader header, ReadOnlyMemory<byte> payload)
    {
        if (header.MessageId == Guid.Empty)
        {
            throw new ArgumentException("A durable message needs an id.", nameof(header));
        }

        Span<byte> id = stackalloc byte[IdBytes];
        header.StoredId.TryWriteBytes(id, bigEndian: true, out _);
        var headers = new UserHeadersBuilder()
            .Add(IdKey, HeaderKind.Raw, id)
            .Add(SenderKey, header.Sender.ToString())
            .Add(TopicKey, header.Topic)
            .Add(TimestampKey, header.Timestamp.Value);
        if (!header.Target.IsDefault)
        {
            headers.Add(TargetKey, header.Target.ToString());
        }

        if (header.OrderingKey is { } key)
        {
            headers.Add(OrderingKeyKey, key);
        }

        if (header.Trace.IsPresent)
        {
            headers.Add(TraceKey, MeshTracing.ToText(header.Trace));
        }

        if (header.Group is { } only)
        {
            headers.Add(GroupKey, only);
        }

        if (header.ResentId is not null)
        {
            header.MessageId.TryWriteBytes(id, bigEndian: true, out _);
            headers.Add(OriginalIdKey, HeaderKind.Raw, id);
        }

        if (header is { Original: { } place, Dead: null })
        {
            headers.Add(OriginalPartitionKey, place.Partition).Add(OriginalOffsetKey, place.Offset);
        }

        StoredHeaders.AddTo(headers, header.Headers);
        header.Dead?.AddTo(headers);
        var iggyId = IdOf(header.StoredId);
        return new IggyMessage(payload) { Id = header.Dead?.IdOf(iggyId) ?? iggyId, UserHeaders = headers.Encoded };
    }

    /// <summary>Reads the headers written by <see cref="ToIggy"/>. Unknown headers are ignored.</summary>
    /// <param name="userHeaders">The user headers of the Iggy message.</param>
    /// <param name="header">The content of the headers; the default value if they are not valid.</param>
    /// <param name="fault">The reason if the headers are not valid.</param>
    public static bool TryRead(ReadOnlySpan<byte> userHeaders, out DurableHeader header, out DurableFault fault)
    {
        var read = ReadEach(userHeaders, out fault, out _);
        header = fault == DurableFault.None ? read : default;
        return fault == DurableFault.None;
    }

    /// <summary>Reads each valid header. One that is missing or invalid has its default value, and the topic is then empty.</summary>
    /// <param name="userHeaders">The user headers of the Iggy message.</param>
    /// <param name="fault">Why Chirps cannot have written them.</param>
    /// <param name="invalid">One of a few texts that names the first invalid header; <see langword="null"/> if there is none.</param>
    internal static DurableHeader ReadEach(ReadOnlySpan<byte> userHeaders, out DurableFault fault, out string? invalid)
    {
        var known = new KnownHeaders(userHeaders);
        invalid = known.AreValid ? null : "at the end of the list";
        var hasId = Check(known.Id, IdKey, known.Id.Value.Length == IdBytes, ref invalid);
        Check(known.Sender, SenderKey, MemberId.TryParse(known.Sender.Value, out var from), ref invalid);
        Check(known.Topic, TopicKey, TryReadText(known.Topic, out var topic), ref invalid);
        var hasTime = Check(known.Timestamp, TimestampKey, known.Timestamp.ValueKind == HeaderKind.Unsigned64, ref invalid);
        Check(known.Target, TargetKey, MemberId.TryParse(known.Target.Value, out var target), ref invalid);
        Check(known.OrderingKey, OrderingKeyKey, TryReadText(known.OrderingKey, out var key), ref invalid);
        var isMissing = known.Id.Value.IsEmpty || known.Sender.Value.IsEmpty || known.Topic.Value.IsEmpty || known.Timestamp.Value.IsEmpty;
        fault = invalid switch
        {
            _ when isMissing && known.AreValid => DurableFault.Foreign,
            null => DurableFault.None,
            _ => DurableFault.Malformed,
        };

        // The bytes of a small number are valid UTF-8. With all other headers it stays a key, because the progress of groups has its hash.
        if (fault != DurableFault.None && !Check(known.OrderingKey, OrderingKeyKey, known.OrderingKey.ValueKind is HeaderKind.Text or HeaderKind.Raw, ref invalid))
        {
            key = null;
        }

        // A message of Chirps is valid without the remaining ones.
        var trace = TryReadText(known.Trace, out var text) ? MeshTracing.FromText(text) : default;
        Check(known.Trace, TraceKey, trace.IsPresent, ref invalid);
        Check(known.Group, GroupKey, TryReadText(known.Group, out var only), ref invalid);
        var id = hasId ? new Guid(known.Id.Value, bigEndian: true) : Guid.Empty;
        var header = new DurableHeader(id, from, topic ?? "", new HybridTimestamp(hasTime ? known.Timestamp.Unsigned64 : 0), target, key, trace)
        {
            // A resent message that fails again keeps this header in its dead letter, which is for every reader of the dead letters.
            Group = only is not null && fault == DurableFault.None && !UserHeaders.TryFind(userHeaders, "chirps.dead.reason"u8, out _) ? only : null,
            Headers = StoredHeaders.Read(userHeaders, ref invalid),
            IsForeign = fault != DurableFault.None,
        };
        return hasId && known.OriginalId is { Value.Length: IdBytes } original && original.Value.ContainsAnyExcept((byte)0)
            ? header with { MessageId = new Guid(original.Value, bigEndian: true), ResentId = id, Original = OriginalOf(userHeaders) }
            : header;
    }

    /// <summary>Converts the id of an Iggy message to a message id.</summary>
    internal static Guid MessageIdOf(UInt128 id)
    {
        Span<byte> bytes = stackalloc byte[IdBytes];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, id);
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>Converts a message id to the id of an Iggy message.</summary>
    internal static UInt128 IdOf(Guid id)
    {
        Span<byte> bytes = stackalloc byte[IdBytes];
        id.TryWriteBytes(bytes, bigEndian: true, out _);
        return BinaryPrimitives.ReadUInt128BigEndian(bytes);
    }

    /// <summary>The offsets of a channel change when it is copied to another store, so the place no longer holds then.</summary>
    private static MessagePlace? OriginalOf(ReadOnlySpan<byte> headers)
        => UserHeaders.TryFind(headers, "chirps.original.partition"u8, out var partition) && partition.ValueKind == HeaderKind.Signed32
            && UserHeaders.TryFind(headers, "chirps.original.offset"u8, out var offset) && offset.ValueKind == HeaderKind.Unsigned64
            && !UserHeaders.TryFind(headers, "chirps.copied"u8, out _)
            ? new MessagePlace(partition.Signed32, offset.Unsigned64)
            : null;

    /// <summary>Returns whether a header is valid. If it is present and is not, records its key unless another one was recorded.</summary>
    private static bool Check(in UserHeader header, string key, bool isValid, ref string? invalid)
    {
        if (!isValid && !header.Value.IsEmpty)
        {
            invalid ??= key;
        }

        return isValid;
    }

    /// <summary>Reads UTF-8 text. Chirps only writes valid UTF-8, so another program wrote anything else.</summary>
    private static bool TryReadText(in UserHeader header, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out string? text)
    {
        text = !header.Value.IsEmpty && System.Text.Unicode.Utf8.IsValid(header.Value) ? Encoding.UTF8.GetString(header.Value) : null;
        return text is not null;
    }
}
