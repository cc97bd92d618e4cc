using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Checks and views of outgoing messages, shared by both dialects.</summary>
internal static class OutgoingMessages
{
    /// <summary>Throws if no server would accept the messages.</summary>
    /// <exception cref="ArgumentException">There is no message, or a payload or user headers exceed their limit.</exception>
    public static void Check(ReadOnlySpan<IggyMessage> messages)
    {
        if (messages.IsEmpty)
        {
            throw new ArgumentException("A send needs at least one message.");
        }

        foreach (ref readonly var message in messages)
        {
            if (message.Payload.Length > IggyLimits.PayloadBytesMax || message.UserHeaders.Length > IggyLimits.UserHeadersBytesMax)
            {
                throw new ArgumentException($"A message has at most {IggyLimits.PayloadBytesMax} bytes of payload and {IggyLimits.UserHeadersBytesMax} bytes of user headers.");
            }
        }
    }

    /// <summary>Returns a view of an outgoing message.</summary>
    /// <param name="message">The message.</param>
    /// <param name="nowMicroseconds">The producer time if the message has none.</param>
    public static MessageView View(in IggyMessage message, ulong nowMicroseconds) => new()
    {
        Id = message.Id,
        OriginMicroseconds = Origin(message, nowMicroseconds),
        Payload = message.Payload.Span,
        UserHeaders = message.UserHeaders.Span,
    };

    /// <summary>Returns the producer time of a message.</summary>
    public static ulong Origin(in IggyMessage message, ulong nowMicroseconds) => message.OriginMicroseconds == 0 ? nowMicroseconds : message.OriginMicroseconds;
}
