using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;

namespace Chirps.Node;

/// <summary>The subscriptions of a node, as the backend of Durable messages uses them. Thread-safe.</summary>
internal interface IDurableSubscribers
{
    /// <summary>Raised when a subscription begins or ends, unless it has a pattern.</summary>
    event Action? Changed;

    /// <summary>The subscriptions that receive Durable messages: all but those to internal topics and patterns.</summary>
    IEnumerable<MeshSubscription> Readers { get; }

    /// <summary>Offers a stored message to one subscriber. The subscriber gets its own copy, so that it is known when it has finished the message.</summary>
    /// <returns>Whether its queue had room.</returns>
    bool Offer(
        MeshSubscription subscription, MemberId from, Guid id, string topic, ReadOnlySpan<byte> payload, in TraceContext trace, bool isBroadcast, IStoredSource source, ulong offset,
        ReadOnlySpan<byte> headers = default, Guid? resentId = null);

    /// <summary>Counts a stored message that was delivered to its subscribers, or to the first of them.</summary>
    void CountStored(int bytes);
}
