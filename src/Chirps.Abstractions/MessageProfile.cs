namespace Chirps;

/// <summary>The delivery guarantee of a message. The configured routes map each profile to a backend.</summary>
[GenerateSerializer, Alias("Chirps.MessageProfile")]
public enum MessageProfile
{
    /// <summary>
    /// Reliable messages between members. Ordered per sender, receiver and lane, retransmitted after a loss, with backpressure when the lane is full. The receipt says
    /// <see cref="SendOutcome.Delivered"/> only after the peer's node has put the message into a subscriber's queue.
    /// </summary>
    Control,

    /// <summary>
    /// Best-effort messages for state that is soon out of date, sent as a QUIC datagram, or on a short-lived stream if they do not fit. Never waits and never retransmits. Under pressure
    /// the newest message wins, and each dropped one is counted.
    /// </summary>
    Ephemeral,

    /// <summary>
    /// Stored messages. The receipt says <see cref="SendOutcome.Persisted"/> only after the server has confirmed the write, or <see cref="SendOutcome.Queued"/> if the server cannot be reached
    /// and the message is on this node's disk. Ordered by key. Each node continues to read where it stopped.
    /// </summary>
    Durable,
}
