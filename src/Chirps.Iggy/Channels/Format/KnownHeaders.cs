using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Format;

/// <summary>The first header with each key of <see cref="DurableCodec"/>, found in one pass. A missing one has an empty value.</summary>
internal readonly ref struct KnownHeaders
{
    public readonly UserHeader Id;
    public readonly UserHeader Sender;
    public readonly UserHeader Topic;
    public readonly UserHeader Timestamp;
    public readonly UserHeader OrderingKey;
    public readonly UserHeader Target;
    public readonly UserHeader Trace;
    public readonly UserHeader Group;
    public readonly UserHeader OriginalId;

    public KnownHeaders(ReadOnlySpan<byte> encoded)
    {
        var headers = new UserHeaders(encoded);
        while (headers.MoveNext())
        {
            var header = headers.Current;
            Take(header, "chirps.id"u8, ref Id);
            Take(header, "chirps.from"u8, ref Sender);
            Take(header, "chirps.topic"u8, ref Topic);
            Take(header, "chirps.hlc"u8, ref Timestamp);
            Take(header, "chirps.key"u8, ref OrderingKey);
            Take(header, "chirps.to"u8, ref Target);
            Take(header, "traceparent"u8, ref Trace);
            Take(header, "chirps.group"u8, ref Group);
            Take(header, "chirps.original"u8, ref OriginalId);
        }

        AreValid = headers.IsAtEnd;
    }

    /// <summary>Whether all headers are well-formed, also the unknown ones.</summary>
    public bool AreValid { get; }

    private static void Take(in UserHeader header, scoped ReadOnlySpan<byte> key, ref UserHeader first)
    {
        if (header.Key.SequenceEqual(key) && header.KeyKind == HeaderKind.Text && first.Value.IsEmpty)
        {
            first = header;
        }
    }
}
