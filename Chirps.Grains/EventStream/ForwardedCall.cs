using Orleans.Streams;

namespace Chirps.Grains.EventStream;

[GenerateSerializer, Alias("Chirps.ForwardedKind")]
internal enum ForwardedKind
{
    Ask,
    Deliver,
    Report,
    Unsubscribe,
}

/// <summary>A call to a subscriber that a silo of another cluster can make.</summary>
[GenerateSerializer, Immutable, Alias("Chirps.ForwardedCall")]
internal sealed record ForwardedCall([property: Id(0)] ForwardedKind Kind, [property: Id(1)] PubSubSubscriptionState Subscription, [property: Id(2)] object? Argument);

/// <summary>Names the events instead of carrying them, because they can be larger than a message of the mesh.</summary>
[GenerateSerializer, Immutable, Alias("Chirps.ForwardedDelivery")]
internal sealed record ForwardedDelivery(
    [property: Id(0)] int Partition, [property: Id(1)] ulong Offset, [property: Id(2)] DeliveryMark Mark, [property: Id(3)] int First, [property: Id(4)] object? Handshake);
