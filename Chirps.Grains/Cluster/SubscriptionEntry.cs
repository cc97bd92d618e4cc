namespace Chirps.Grains.Cluster;

/// <summary>The explicit subscriptions of one stream.</summary>
/// <param name="Key">The key of the stream's rendezvous grain in Orleans: provider, namespace and key, separated by slashes.</param>
/// <param name="Version">Rises with each change; the higher one wins.</param>
/// <param name="Consumers">The number of subscriptions.</param>
/// <param name="State">The stored state of the rendezvous grain; null once it was cleared.</param>
/// <param name="Tag">The tag of the same state in <c>PubSubStore</c>.</param>
[GenerateSerializer, Immutable, Alias("Chirps.SubscriptionEntry")]
internal sealed record SubscriptionEntry(
    [property: Id(0)] string Key,
    [property: Id(1)] long Version,
    [property: Id(2)] int Consumers,
    [property: Id(3)] byte[]? State,
    [property: Id(4)] string? Tag = null)
{
    /// <summary>When the first silo learned that the state was cleared. Silos of 0.3.0 do not set it.</summary>
    [Id(5)]
    public DateTimeOffset? ClearedAt { get; init; }

    /// <summary>Whether the provider's log of subscriptions has this state. Silos up to 0.5.0 neither set nor keep it.</summary>
    [Id(6)]
    public bool IsLogged { get; init; }

    /// <summary>About how many bytes it takes in a call.</summary>
    public int Bytes => (2 * Key.Length) + (State?.Length ?? 0) + 100;

    /// <summary>Whether the stream belongs to provider <see cref="ChirpsStreams.Provider"/>.</summary>
    public bool IsOfMesh => Key.StartsWith(ChirpsStreams.Provider + "/", StringComparison.Ordinal);

    /// <summary>The stream. The namespaces of this provider have no slash.</summary>
    public StreamId Stream => Key.Split('/', 3) is [_, var name, var key] ? StreamId.Create(name, key) : default;

    /// <summary>Returns the key of a stream of provider <see cref="ChirpsStreams.Provider"/>.</summary>
    public static string KeyOf(StreamId stream) => $"{ChirpsStreams.Provider}/{stream}";
}
