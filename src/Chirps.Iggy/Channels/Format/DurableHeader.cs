using Chirps.Channels.Format;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.Time;
using Chirps.Iggy.Channels;

namespace Chirps.Iggy.Backend;

/// <summary>The metadata of a durable message.</summary>
/// <param name="MessageId">
/// The id of the message, the same in the sender's receipt and at every receiver. Not empty. Also used as the id of the Iggy message, so that servers can detect duplicates.
/// </param>
/// <param name="Sender">The sender as stated in the message. Not authenticated: any client that can write to the server can set it.</param>
/// <param name="Topic">The topic: 1 to 255 bytes of UTF-8.</param>
/// <param name="Timestamp">When the message was sent, by the sender's hybrid clock.</param>
/// <param name="Target">The receiving node; the default value for all nodes.</param>
/// <param name="OrderingKey">The ordering key set by the sender; <see langword="null"/> for the topic.</param>
/// <param name="Trace">The trace that the message belongs to, if any.</param>
public readonly record struct DurableHeader(
    Guid MessageId,
    MemberId Sender,
    string Topic,
    HybridTimestamp Timestamp,
    MemberId Target = default,
    string? OrderingKey = null,
    TraceContext Trace = default)
{
    /// <summary>The id under which a resent dead letter is stored, because a server would drop <see cref="MessageId"/> as a duplicate; <see langword="null"/> for other messages.</summary>
    internal Guid? ResentId { get; init; }

    /// <summary>In a resent dead letter, where the message was that failed; <see langword="null"/> if that is unknown.</summary>
    internal MessagePlace? Original { get; init; }

    /// <summary>Whether another program has stored the message, so that any value may be missing; see <see cref="DurableCodec.ReadEach"/>.</summary>
    internal bool IsForeign { get; init; }

    /// <summary>The id by which the server detects duplicates.</summary>
    internal Guid StoredId => ResentId ?? MessageId;

    /// <summary>The only group or reader that should handle the message; <see langword="null"/> for all.</summary>
    internal string? Group { get; init; }

    /// <summary>The headers that the sender has set, as a valid <see cref="HeaderBlock"/>; <see langword="null"/> for none.</summary>
    internal byte[]? Headers { get; init; }

    /// <summary>The size of <see cref="Headers"/>, which counts with the payload toward the limits of queues.</summary>
    internal int HeaderBytes => Headers?.Length ?? 0;

    /// <summary>Set only when a dead letter is written. Readers find it in <see cref="ChannelItem.Dead"/>.</summary>
    internal DeadLetterHeaders? Dead { get; init; }

    /// <summary>The ordering key, unless it was generated for a message without one.</summary>
    internal string? ChosenKey => OrderingKey == DurableChannels.SingleKey(StoredId) ? null : OrderingKey;

    /// <summary>Returns this header with another <see cref="StoredId"/>. A generated key follows that id.</summary>
    internal DurableHeader StoredAs(Guid id)
        => this with { ResentId = id, OrderingKey = OrderingKey == DurableChannels.SingleKey(StoredId) ? DurableChannels.SingleKey(id) : OrderingKey };
}
