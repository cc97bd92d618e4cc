using System.Text.Json;
using Orleans.Streams;

namespace Chirps.Faults.Workloads;

/// <summary>Calls grains, and sends a grain messages through the mesh and through a durable stream.</summary>
public sealed class OrleansWorkload(Worker worker, IMesh mesh, IClusterClient client) : Workload(worker, mesh)
{
    private long _published;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var orders = client.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
        var node = client.GetGrain<IMeshGrain>(IMeshGrain.LocalKey);
        await WaitForNodesAsync();
        await SubscribeReaderAsync();
        await Task.WhenAll(
            SendAsync(Flow.GrainCall, static () => [ReaderGrain.Key, "a", "b", "c"], CallAsync),
            SendAsync(Flow.GrainMessage, Peers, async note => OutcomeOf(await node.SendTo(new NodeId(note.Key), JsonSerializer.SerializeToUtf8Bytes(note), MessageProfile.Control, "notes"))),
            RepeatAsync(() => RecordAsync(Flow.GrainChannel, new Note(Worker.Name, ++_published, ""), note => PublishAsync(orders, new DurableEntry(JsonSerializer.SerializeToUtf8Bytes(note))))));
    }

    internal static async Task<(Outcome, string)> PublishAsync<T>(IAsyncStream<T> stream, T item)
    {
        try
        {
            await stream.OnNextAsync(item);
            return (Outcome.Confirmed, "");
        }
        catch (DurablePublishException exception) when (!exception.MayHaveBeenStored)
        {
            return (Outcome.Refused, exception.Message);
        }
    }

    /// <summary>Activates the reader, so that the first messages have a subscriber. If that fails, a later call does it.</summary>
    private Task SubscribeReaderAsync() => RecordAsync(Flow.GrainCall, new Note(Worker.Name, 0, ReaderGrain.Key), CallAsync);

    private async Task<(Outcome, string)> CallAsync(Note note)
    {
        await client.GetGrain<IReaderGrain>(note.Key).Ping();
        return (Outcome.Confirmed, "");
    }
}
