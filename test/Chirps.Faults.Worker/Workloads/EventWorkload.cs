using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Faults.Workloads;

/// <summary>Publishes to three streams of the provider from <c>AddChirpsStreams</c>. Each has another kind of subscriber.</summary>
public sealed class EventWorkload(Worker worker, IMesh mesh, IClusterClient client, IConfiguration settings) : Workload(worker, mesh)
{
    public const string Name = "events";

    private long _published;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await WaitForNodesAsync();
        await Task.WhenAll(PublishAsync<ImplicitGrain>("a"), PublishAsync<ExplicitGrain>("b"), PublishAsync<RareGrain>("c"));
    }

    private Task PublishAsync<TGrain>(string key)
    {
        var stream = client.GetStreamProvider(Name).GetStream<(string, long)>(typeof(TGrain).Name, key);

        // A later process would hide a lost subscription by making it again.
        var hasSubscriber = settings.GetValue<bool>("IsLater");
        return RepeatAsync(() => RecordAsync(Flow.GrainEvent, new Note(Worker.Name, Interlocked.Increment(ref _published), key), async note =>
        {
            if (!hasSubscriber)
            {
                await client.GetGrain<IEventGrain>(key, typeof(TGrain).FullName).Prepare();
                hasSubscriber = true;
            }

            return await OrleansWorkload.PublishAsync(stream, (note.Sender, note.Number));
        }));
    }
}

public interface IEventGrain : IGrainWithStringKey
{
    /// <summary>Subscribes, unless it has a subscription.</summary>
    Task Prepare();
}

public abstract class EventGrain(Worker worker) : Grain, IEventGrain, IStreamSubscriptionObserver
{
    public async Task Prepare()
    {
        var stream = this.GetStreamProvider(EventWorkload.Name).GetStream<(string, long)>(GetType().Name, this.GetPrimaryKeyString());
        if (await stream.GetAllSubscriptionHandles() is [])
        {
            await stream.SubscribeAsync(RecordAsync);
        }
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<(string, long)>().ResumeAsync(RecordAsync);

    private Task RecordAsync((string Sender, long Number) note, StreamSequenceToken? token)
    {
        worker.Record(new Handled(Flow.GrainEvent, note.Sender, note.Number, this.GetPrimaryKeyString(), Clock.Now));
        return Task.CompletedTask;
    }
}

[ImplicitStreamSubscription(nameof(ImplicitGrain))]
public sealed class ImplicitGrain(Worker worker) : EventGrain(worker);

public sealed class ExplicitGrain(Worker worker) : EventGrain(worker);

/// <summary>Not every silo has this class.</summary>
[ImplicitStreamSubscription(nameof(RareGrain))]
public sealed class RareGrain(Worker worker) : EventGrain(worker);
