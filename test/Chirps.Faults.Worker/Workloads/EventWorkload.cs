using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Faults.Workloads;

/// <summary>Publishes to three streams of the provider from <c>AddChirpsStreams</c>, which the last release lacks.</summary>
public sealed class EventWorkload(Worker worker, IMesh mesh, IClusterClient client) : Workload(worker, mesh)
{
    public const string Name = "events";

    private long _published;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(PublishAsync("a"), PublishAsync("b"), PublishAsync("c"));

    private Task PublishAsync(string key)
    {
        var stream = client.GetStreamProvider(Name).GetStream<(string, long)>(Name, key);
        return RepeatAsync(() => RecordAsync(
            Flow.GrainEvent, new Note(Worker.Name, Interlocked.Increment(ref _published), key), note => OrleansWorkload.PublishAsync(stream, (note.Sender, note.Number))));
    }
}

[ImplicitStreamSubscription(EventWorkload.Name)]
public sealed class EventGrain(Worker worker) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<(string Sender, long Number)>().ResumeAsync((note, _) =>
    {
        worker.Record(new Handled(Flow.GrainEvent, note.Sender, note.Number, this.GetPrimaryKeyString(), Clock.Now));
        return Task.CompletedTask;
    });
}
