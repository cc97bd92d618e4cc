using Chirps.Grains.MeshStream;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>The client's side of provider <see cref="ChirpsStreams.DurableProvider"/>. It publishes through a silo.</summary>
internal sealed class DurableClientAdapter(string name, IServiceProvider services) : ClientStreamAdapter(name)
{
    private readonly ClientPublishing<IDurablePublisherGrain> _publishing = new(services, static grains => grains.GetGrain<IDurablePublisherGrain>(0), "0.3.0");

    public override bool IsRewindable => true;

    public override StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    /// <inheritdoc cref="IDurablePublisherGrain.Publish" />
    public override async Task QueueMessageBatchAsync<T>(StreamId streamId, IEnumerable<T> events, StreamSequenceToken? token, Dictionary<string, object>? requestContext)
    {
        var entries = DurableEvents.ToEntries(streamId, events, token);
        if (entries.Length == 0)
        {
            return;
        }

        var channel = streamId.GetKeyAsString()!;
        await _publishing.CallAsync(channel, entries.Sum(static entry => (long)entry.Payload.Length), publisher => publisher.Publish(channel, entries));
    }
}
