using Chirps.Grains.MeshStream;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>Publishes for a provider of <c>AddChirpsStreams(name)</c>, in a silo or a client.</summary>
/// <param name="name">The provider.</param>
/// <param name="serializer">Orleans' serializer.</param>
/// <param name="store">Stores a message in the provider's channel.</param>
internal sealed class EventStreamAdapter(string name, Serializer serializer, Func<DurableEntry, Task> store) : ClientStreamAdapter(name)
{
    public const string NoticeTopic = "chirps.subscription";

    public override bool IsRewindable => true;

    /// <summary>So Orleans starts no pulling agents. A consumer group reads the channel instead.</summary>
    public override StreamProviderDirection Direction => StreamProviderDirection.WriteOnly;

    /// <exception cref="ArgumentException">A provider cannot have this name.</exception>
    public static void CheckName(IServiceCollection services, string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (name is ChirpsStreams.Provider or ChirpsStreams.DurableProvider || services.Any(service => service.ServiceType == typeof(IStreamProvider) && name.Equals(service.ServiceKey)))
        {
            throw new ArgumentException($"There already is a stream provider named '{name}'.", nameof(name));
        }

        // Orleans finds the storage of subscriptions by the text before the first slash.
        if (name.Contains('/', StringComparison.Ordinal))
        {
            throw new ArgumentException($"The name of a stream provider must not contain a slash: '{name}'.", nameof(name));
        }
    }

    /// <summary>Stores the events as one message, so all of them or none. Like memory streams, it ignores a publisher's token.</summary>
    public override Task QueueMessageBatchAsync<T>(StreamId streamId, IEnumerable<T> events, StreamSequenceToken? token, Dictionary<string, object>? requestContext)
    {
        object?[] items = [.. events];
        if (items.Length == 0)
        {
            return Task.CompletedTask;
        }

        var context = requestContext is { Count: > 0 } ? serializer.SerializeToArray(requestContext) : null;
        var types = items is [var single] ? NameOf(single) : string.Join(", ", items.Select(NameOf).Distinct());
        return StoreAsync(new StoredEvents(streamId, items.Length, serializer.SerializeToArray(items), context), types);

        static string NameOf(object? item) => item?.GetType().ToString() ?? "null";
    }

    /// <summary>Stores the notice that a subscription begins or ends.</summary>
    public Task AnnounceAsync(StreamId stream, Guid subscription, EventSequenceToken? start) => StoreAsync(new StoredEvents(stream, 0, null, null, subscription) { Start = start }, NoticeTopic);

    private Task StoreAsync(StoredEvents stored, string topic) => store(new DurableEntry(serializer.SerializeToArray(stored), StoredEvents.Shorten(topic), StoredEvents.KeyOf(stored.Stream)));
}
