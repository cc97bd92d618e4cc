using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Postgres;

/// <summary>A copy of messages as the arguments of a statement.</summary>
internal sealed record MessageColumns(Guid[] Ids, long[] Origins, byte[][] Headers, byte[][] Payloads)
{
    public long Bytes => Headers.Sum(static bytes => (long)bytes.Length) + Payloads.Sum(static bytes => (long)bytes.Length);

    /// <summary>Returns the first message, and further ones until an id is repeated or a size is exceeded.</summary>
    /// <exception cref="StoreException">A message is too large.</exception>
    public static MessageColumns OfFirst(ReadOnlySpan<IggyMessage> messages, int bytesMax)
    {
        var (count, bytes, ids) = (0, 0L, new HashSet<UInt128>(messages.Length));
        foreach (var message in messages)
        {
            bytes += message.UserHeaders.Length + message.Payload.Length;
            var isRepeated = message.Id != 0 && !ids.Add(message.Id);
            if (isRepeated || (count > 0 && bytes > bytesMax))
            {
                break;
            }

            count++;
        }

        return Of(messages[..count]);
    }

    /// <inheritdoc cref="OfFirst" path="/exception" />
    public static MessageColumns Of(ReadOnlySpan<IggyMessage> messages)
    {
        var columns = new MessageColumns(new Guid[messages.Length], new long[messages.Length], new byte[messages.Length][], new byte[messages.Length][]);
        var now = IggyTime.ToMicroseconds(DateTimeOffset.UtcNow);
        for (var index = 0; index < messages.Length; index++)
        {
            var message = messages[index];
            if (message.Payload.Length > IggyLimits.PayloadBytesMax || message.UserHeaders.Length > IggyLimits.UserHeadersBytesMax)
            {
                throw new StoreException(StoreFault.MessageRejected, $"A message has more than {IggyLimits.PayloadBytesMax} bytes, or its headers more than {IggyLimits.UserHeadersBytesMax}.");
            }

            columns.Ids[index] = message.Id == 0 ? Guid.NewGuid() : DurableCodec.MessageIdOf(message.Id);
            columns.Origins[index] = (long)(message.OriginMicroseconds == 0 ? now : message.OriginMicroseconds);
            (columns.Headers[index], columns.Payloads[index]) = (message.UserHeaders.ToArray(), message.Payload.ToArray());
        }

        return columns;
    }
}
