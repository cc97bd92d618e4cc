namespace Chirps.Iggy.Protocol.Messages;

/// <summary>A view of one message. It is valid only as long as the buffer it was read from.</summary>
public readonly ref struct MessageView
{
    /// <summary>XXH3 of the rest of the message, in the layout it was received in.</summary>
    internal ulong Checksum { get; init; }

    /// <summary>The message id. With 0 in a send, the server generates one.</summary>
    public UInt128 Id { get; init; }

    /// <summary>The offset in the partition; unused in a send.</summary>
    public ulong Offset { get; init; }

    /// <summary>When the broker stored the message, in microseconds since the Unix epoch. All messages of a send have the same value. Unused in a send.</summary>
    public ulong BrokerMicroseconds { get; init; }

    /// <summary>The producer time, in microseconds since the Unix epoch.</summary>
    public ulong OriginMicroseconds { get; init; }

    /// <summary>The payload.</summary>
    public ReadOnlySpan<byte> Payload { get; init; }

    /// <summary>The encoded user headers; enumerate them with <see cref="Messages.UserHeaders"/>.</summary>
    public ReadOnlySpan<byte> UserHeaders { get; init; }
}
