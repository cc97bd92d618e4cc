using Chirps.Channels.StreamSubscriptions;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>An explicit or implicit subscription, as a lookup has found it.</summary>
internal sealed class Subscription(PubSubSubscriptionState state)
{
    public PubSubSubscriptionState State => state;

    public Guid Id => Record?.Id ?? state.SubscriptionId.Guid;

    public GrainId Grain => state.Consumer;

    /// <summary>The record of an explicit subscription. One that only a <c>PubSubStore</c> has, has none.</summary>
    public ExplicitRecord? Record { get; init; }

    /// <summary>The bindings of the class of an implicit subscription.</summary>
    public string? Bindings { get; init; }

    public bool IsImplicit => Bindings is not null;

    /// <inheritdoc cref="ClusterRuns.IsInherited"/>
    public bool IsInherited { get; init; }

    /// <summary>Set if its cluster has stopped, and its grain has a later subscription. That one gets the events in between, so <see cref="State"/> is its state.</summary>
    public ExplicitRecord? Successor { get; init; }

    /// <summary>Equal for the subscriptions that continue each other.</summary>
    public (Guid Origin, EventPosition Start) Lineage => (Record?.Origin ?? Id, StartOf(Record));

    /// <summary>Where its <see cref="Successor"/> begins.</summary>
    public EventPosition End => StartOf(Successor);

    /// <summary>Caches the reference to the subscriber.</summary>
    public IAddressable? Reference { get; set; }

    /// <summary>Returns whether a message is the concern of its <see cref="Successor"/>.</summary>
    public bool HasEndedAt(StreamMessage message) => Successor is not null && (message.Stored.Count == 0 || End.FirstIndexIn(message) != EventPosition.End);

    private static EventPosition StartOf(ExplicitRecord? record) => record is { After: ( > 0 and var sequence, var ticks) } ? new EventPosition(sequence, EventPosition.End, ticks) : default;
}
