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
        var publisher = FindPublisher();
        try
        {
            await publisher.Publish(channel, entries);
        }
        catch (Exception exception) when (exception is not (DurablePublishException or ArgumentException))
        {
            throw new DurablePublishException($"The silo did not confirm {entries.Length} messages for channel {channel}: {exception.Message}", mayHaveBeenStored: true);
        }
    }

    private IDurablePublisherGrain FindPublisher()
    {
        try
        {
            return grains.GetGrain<IDurablePublisherGrain>(0);
        }
        catch (ArgumentException)
        {
            throw new DurablePublishException("No silo of this cluster publishes for clients. That needs a version of Chirps.Grains after 0.3.0.", mayHaveBeenStored: false);
        }
    }
}
