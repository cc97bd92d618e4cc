using Chirps.Grains.MeshStream;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>The client's side of provider <see cref="ChirpsStreams.DurableProvider"/>. It publishes through a silo.</summary>
internal sealed class DurableClientAdapter(string name, IGrainFactory grains) : ClientStreamAdapter(name)
{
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
        await ClientPublishing.CallAsync(() => grains.GetGrain<IDurablePublisherGrain>(0), publisher => publisher.Publish(channel, entries), channel, "0.3.0");
    }
}
