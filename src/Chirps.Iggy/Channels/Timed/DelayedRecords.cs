using Chirps.Channels.Timed.Core;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Timed;

/// <summary>A delayed message with its content.</summary>
internal sealed record DelayedContent(Guid Id, string Channel, DurableHeader Header, byte[] Payload);

/// <summary>The records in the channel of a day: a message, or the ids of canceled or forwarded ones. They name no offsets, because a copy changes those.</summary>
internal static class DelayedRecords
{
    private const int IdBytes = 16;

    private static readonly byte[] _canceled = new UserHeadersBuilder().Add("chirps.delayed.end", "canceled").ToArray();
    private static readonly byte[] _forwarded = new UserHeadersBuilder().Add("chirps.delayed.end", "forwarded").ToArray();

    private static ReadOnlySpan<byte> ChannelKey => "chirps.delayed.channel"u8;

    /// <summary>Returns the record of a message: the message itself, under its delayed id and with the name of its channel.</summary>
    public static IggyMessage Message(Guid id, string channel, IggyMessage message)
    {
        var target = new UserHeadersBuilder().Add("chirps.delayed.channel", channel).Encoded;
        return message with { Id = DurableCodec.IdOf(id), UserHeaders = (byte[])[.. message.UserHeaders.Span, .. target.Span] };
    }

    public static IggyMessage Canceled(Guid recordId, Guid id) => Ending(recordId, _canceled, [id]);

    public static IggyMessage Forwarded(Guid recordId, IReadOnlyList<Guid> ids) => Ending(recordId, _forwarded, ids);

    /// <summary>Returns the delayed id of a record; <see langword="null"/> unless it is a message.</summary>
    public static Guid? IdOf(UInt128 recordId, ReadOnlySpan<byte> headers)
    {
        var id = DurableCodec.MessageIdOf(recordId);
        return DelayedId.IsValid(id) && UserHeaders.TryFind(headers, ChannelKey, out _) ? id : null;
    }

    /// <summary>Applies a record. One of an unknown kind has no effect.</summary>
    public static void Apply(WaitingSet waiting, UInt128 recordId, ulong offset, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload)
    {
        if (IdOf(recordId, headers) is { } message)
        {
            waiting.Add(new WaitingMessage(message, offset, headers.Length + payload.Length));
            return;
        }

        if (!UserHeaders.TryFind(headers, "chirps.delayed.end"u8, out var kind))
        {
            return;
        }

        for (; payload.Length >= IdBytes; payload = payload[IdBytes..])
        {
            var id = new Guid(payload[..IdBytes], bigEndian: true);
            if (kind.Value.SequenceEqual("canceled"u8))
            {
                waiting.Cancel(id);
            }
            else if (kind.Value.SequenceEqual("forwarded"u8))
            {
                waiting.Remove(id);
            }
        }
    }

    /// <returns><see langword="null"/> unless the record is a message.</returns>
    public static DelayedContent? ReadContent(in MessageView record)
        => UserHeaders.TryFind(record.UserHeaders, ChannelKey, out var channel) && DurableCodec.TryRead(record.UserHeaders, out var header, out _)
            ? new DelayedContent(DurableCodec.MessageIdOf(record.Id), channel.Text, header, record.Payload.ToArray())
            : null;

    private static IggyMessage Ending(Guid recordId, byte[] kind, IReadOnlyList<Guid> ids)
    {
        var payload = new byte[ids.Count * IdBytes];
        for (var index = 0; index < ids.Count; index++)
        {
            ids[index].TryWriteBytes(payload.AsSpan(index * IdBytes), bigEndian: true, out _);
        }

        return new IggyMessage(payload) { Id = DurableCodec.IdOf(recordId), UserHeaders = kind };
    }
}
