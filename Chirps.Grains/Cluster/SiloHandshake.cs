namespace Chirps.Grains.Cluster;

/// <summary>What one silo sends to another when they meet.</summary>
/// <param name="Sender">The sender; its node is the default value while the silo starts.</param>
/// <param name="Observer">The observer, if it is known.</param>
/// <param name="Term">The number of changes of the observer.</param>
/// <param name="Entries">The subscriptions of all streams, or the first page of them.</param>
[GenerateSerializer, Immutable, Alias("Chirps.SiloGreeting")]
internal sealed record SiloHandshake([property: Id(0)] SiloInfo Sender, [property: Id(1)] SiloInfo? Observer, [property: Id(2)] uint Term, [property: Id(3)] SubscriptionEntry[] Entries)
{
    /// <summary>Whether further pages follow. Silos up to 0.5.0 do not set it.</summary>
    [Id(4)]
    public bool? HasMore { get; init; }

    /// <summary>Whether the sender still lacks entries itself.</summary>
    [Id(5)]
    public bool IsLoading { get; init; }
}
