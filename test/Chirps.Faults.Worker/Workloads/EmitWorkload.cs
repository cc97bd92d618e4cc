namespace Chirps.Faults.Workloads;

/// <summary>
/// Emits on a few topics. One has a permanent subscription on every node; the others get short subscriptions in turn, by name and by pattern.
/// </summary>
public sealed class EmitWorkload(Worker worker, IMesh mesh) : Workload(worker, mesh)
{
    private const string Permanent = "emit.all";

    /// <summary>Asks all nodes to emit on a topic at once, so that messages closely follow its announcement.</summary>
    private const string Trigger = "emit.trigger";

    private static readonly (string Topic, string? Pattern)[] _rotation = [("emit.a.eu", null), ("emit.b.eu", "*.b.*"), ("emit.c.eu", "emit.c.>")];

    private readonly Lock _ordering = new();
    private IMeshSubscription _permanent = null!;
    private long _number;

    protected override IAsyncDisposable[] Subscribe()
    {
        _permanent = Mesh.Subscribe(Permanent, Recorder(Flow.Emit), new SubscribeOptions { OnMissed = sender => Worker.Record(new MissReported(sender.Value)) });
        var trigger = Mesh.Subscribe<string>(Trigger, (topic, _, _) =>
        {
            Emit(topic);
            return default;
        });
        return [_permanent, trigger];
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var (emits, subscriptions) = (0, 0);
        return Task.WhenAll(
            RepeatAsync(() =>
            {
                Emit(Permanent);
                Emit(_rotation[emits++ % _rotation.Length].Topic);
                return Task.CompletedTask;
            }),
            RepeatAsync(() => SubscribeBrieflyAsync(_rotation[subscriptions++ % _rotation.Length])));
    }

    private async Task SubscribeBrieflyAsync((string Topic, string? Pattern) next)
    {
        await using var subscription = next.Pattern is null ? Mesh.Subscribe(next.Topic, Recorder(Flow.Emit)) : Mesh.SubscribeMatching(next.Pattern, Recorder(Flow.Emit));
        await Task.WhenAll(RecordAnnouncementAsync(Permanent, _permanent), RecordAnnouncementAsync(next.Topic, subscription))
            .WaitAsync(Worker.LoadEnded)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!Worker.LoadEnded.IsCancellationRequested)
        {
            _ = Mesh.EmitAsync(next.Topic, MessageProfile.Control, Trigger).AsTask();
        }

        await Task.Delay(TimeSpan.FromSeconds(1), Worker.LoadEnded).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Worker.Record(new Unsubscribed(next.Topic));
    }

    private async Task RecordAnnouncementAsync(string topic, IMeshSubscription subscription)
    {
        var (began, before) = (Clock.Now, Present());
        var isAnnounced = await subscription.Announced;
        Worker.Record(new Subscribed(topic, began, isAnnounced, [.. before.Intersect(Present())]));
    }

    private void Emit(string topic)
    {
        lock (_ordering)
        {
            _ = RecordAsync(Flow.Emit, new Note(Worker.Name, ++_number, topic), EmitAsync);
        }
    }

    private async Task<(Outcome, string)> EmitAsync(Note note)
    {
        var (began, before) = (Clock.Now, Present());
        var emit = Mesh.EmitAsync(note, MessageProfile.Control, note.Key);
        var after = Present();
        var failed = (await emit).Failed;
        var wasSent = !failed.Any(static one => one.Receipt.Reason == SendFailure.Stopping);
        string[] reached = [.. before.Intersect(after).Except(failed.Select(static one => one.Member.Value))];
        Worker.Record(wasSent ? new Emitted(note.Number, note.Key, began, reached) { Addressed = [.. before.Union(after)] } : new Emitted(note.Number, note.Key, began, []));
        return (failed.Count == 0 ? Outcome.Confirmed : Outcome.Unknown, string.Join(", ", failed.Select(static one => $"{one.Member}: {one.Receipt.Reason}")));
    }

    private string[] Present() => [.. Mesh.Members.Where(static member => member.State is MemberState.Alive or MemberState.Suspect).Select(static member => member.Id.Value)];

    public override Task StopAsync(CancellationToken cancellationToken)
    {
        Worker.Record(new Unsubscribed(Permanent));
        return base.StopAsync(cancellationToken);
    }
}
