using System.Text.Json;
using Orleans.Streams;

namespace Chirps.Faults.Workloads;

public interface IReaderGrain : IGrainWithStringKey
{
    Task Ping();
}

/// <summary>Records which activation serves each call. The grain with <see cref="Key"/> also reads both kinds of stream, as the manual shows it.</summary>
public sealed class ReaderGrain(Worker worker) : Grain, IReaderGrain
{
    public const string Key = "reader";

    private readonly string _activation = $"{worker.Name}/{Clock.Now}";

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (this.GetPrimaryKeyString() == Key)
        {
            var messages = this.GetStreamProvider(ChirpsStreams.Provider).GetStream<MeshMessage>(ChirpsStreams.Messages("notes"));
            var orders = this.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
            await ReadAsync(messages, (message, _) => RecordAsync(Flow.GrainMessage, message.Payload), null);
            await ReadAsync(orders, (order, _) => RecordAsync(Flow.GrainChannel, order.Payload), DurableToken.Resume("billing"));
        }
    }

    public Task Ping()
    {
        worker.Record(new GrainCalled(this.GetPrimaryKeyString(), _activation));
        return Task.CompletedTask;
    }

    private static async Task ReadAsync<T>(IAsyncStream<T> stream, Func<T, StreamSequenceToken?, Task> handler, StreamSequenceToken? position)
    {
        if (await stream.GetAllSubscriptionHandles() is [var subscription, ..])
        {
            await subscription.ResumeAsync(handler, position);
        }
        else
        {
            await stream.SubscribeAsync(handler, position!);
        }
    }

    private Task RecordAsync(Flow flow, ReadOnlyMemory<byte> payload)
    {
        var note = JsonSerializer.Deserialize<Note>(payload.Span)!;
        worker.Record(new Handled(flow, note.Sender, note.Number, note.Key, Clock.Now));
        return Task.CompletedTask;
    }
}
