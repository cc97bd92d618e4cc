using System.ComponentModel;

namespace Chirps.Engine.Messaging;

/// <summary>A decoded frame; its spans point into the bytes it was read from.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly ref struct Frame
{
    /// <summary>The kind. Each other property is valid for the kinds that its documentation names.</summary>
    public FrameKind Kind { get; init; }

    /// <summary>Hello: the generation of the sender's process.</summary>
    public ulong Generation { get; init; }

    /// <summary>Hello: the longest frame that the sender accepts, without the length field.</summary>
    public int FrameBytesMax { get; init; }

    /// <summary>Hello: the features that the sender supports beyond the first version.</summary>
    public PeerFeatures Features { get; init; }

    /// <summary>Hello: the sender's clock, in milliseconds since 1970; 0 when it is not sent.</summary>
    public ulong Clock { get; init; }

    /// <summary>Open: all its fields.</summary>
    public LaneOpening Opening { get; init; }

    /// <summary>
    /// Message, Repeatable, Skip: the sequence number on the lane, from 1 without gaps. Acknowledge: every message up to
    /// and including it is settled. Lost: the epoch. InterestAcknowledge: the version.
    /// </summary>
    public ulong Sequence { get; init; }

    /// <summary>Message, Repeatable, Ephemeral: the id.</summary>
    public Guid MessageId { get; init; }

    /// <summary>Message, Repeatable, Ephemeral: UTF-8, 1 to 255 bytes.</summary>
    public ReadOnlySpan<byte> Topic { get; init; }

    /// <summary>Message, Repeatable, Ephemeral: the trace it belongs to, if any.</summary>
    public TraceContext Trace { get; init; }

    /// <summary>Message, Repeatable, Ephemeral: whether the message was sent to every node.</summary>
    public bool IsBroadcast { get; init; }

    /// <summary>Message, Repeatable, Ephemeral: a valid <see cref="HeaderBlock"/>; empty if the message has no headers.</summary>
    public ReadOnlySpan<byte> Headers { get; init; }

    /// <summary>Message, Repeatable, Ephemeral: the payload. Transfer, Interest: its bytes. Acknowledge: the refusals, see <see cref="FrameCodec.TryReadRefusal"/>.</summary>
    public ReadOnlySpan<byte> Body { get; init; }
}
