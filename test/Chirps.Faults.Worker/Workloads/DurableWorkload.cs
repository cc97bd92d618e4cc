namespace Chirps.Faults.Workloads;

/// <summary>Publishes to a channel that all nodes consume as one group, and sends durable messages to each member and to all.</summary>
public sealed class DurableWorkload(Worker worker, IMesh mesh, Habits habits, ILeases? leases = null) : Workload(worker, mesh)
{
    /// <summary>A lock can take 100 ms on the busy disk of the suite. With one for each message, a member that owns the keys of all nodes would never catch up.</summary>
    private const int LockEvery = 7;

    /// <summary>Long enough for two handlers of one key to overlap if a partition has two readers.</summary>
    private static readonly TimeSpan _handlerTime = TimeSpan.FromMilliseconds(10);

    /// <summary>One member can own the hot keys of all nodes. At the usual time, they would arrive faster than it can handle them.</summary>
    private static readonly TimeSpan _hotHandlerTime = TimeSpan.FromMilliseconds(1);

    protected override IAsyncDisposable[] Subscribe()
        => [Mesh.Consume<Note>("orders", "billing", ConsumeAsync), Mesh.Subscribe("inbox", Recorder(Flow.Inbox)), Mesh.Subscribe("broadcast", Recorder(Flow.Broadcast))];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Mesh.Joined.WaitAsync(stoppingToken);
        string[] keys = [.. Enumerable.Repeat("a", habits.HasHotKey ? 8 : 1), "b", "c"];
        await Task.WhenAll(
            SendAsync(Flow.Channel, () => keys, async note => OutcomeOf(await Mesh.PublishAsync("orders", note, new SendOptions(OrderingKey: $"{note.Sender}/{note.Key}")))),
            SendAsync(Flow.Inbox, Peers, async note => OutcomeOf(await Mesh.SendToAsync(new NodeId(note.Key), note, MessageProfile.Durable, "inbox"))),
            SendAsync(Flow.Broadcast, static () => [""], async note => OutcomeOf((await Mesh.BroadcastAsync(note, MessageProfile.Durable, "broadcast")).Stored!)));
    }

    private async ValueTask ConsumeAsync(Note note, MeshMessage<Note> message, CancellationToken cancellationToken)
    {
        await using var held = habits.LocksInHandlers && note.Key == "b" && note.Number % LockEvery == 0 ? await leases!.AcquireAsync("account", cancellationToken) : null;
        var began = Clock.Now;
        await Task.Delay(habits.IsCareless && note.Key == "a" ? _hotHandlerTime : _handlerTime, CancellationToken.None);
        Worker.Record(new Handled(Flow.Channel, note.Sender, note.Number, note.Key, began));
    }
}
