namespace Chirps.Faults.Workloads;

/// <summary>Uses one feature at a steady pace, and records each result. Its subscriptions finish their messages when the host stops.</summary>
public abstract class Workload(Worker worker, IMesh mesh) : BackgroundService
{
    private static readonly TimeSpan _period = TimeSpan.FromMilliseconds(333);

    private IAsyncDisposable[] _subscriptions = [];

    protected Worker Worker => worker;

    protected IMesh Mesh => mesh;

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _subscriptions = Subscribe();
        return base.StartAsync(cancellationToken);
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        await Task.WhenAll(_subscriptions.Select(static subscription => subscription.DisposeAsync().AsTask()));
    }

    protected static (Outcome, string) OutcomeOf(SendReceipt receipt) => receipt.Outcome switch
    {
        SendOutcome.Delivered or SendOutcome.Persisted => (Outcome.Confirmed, ""),
        SendOutcome.Queued => (Outcome.Queued, ""),
        SendOutcome.Rejected => (Outcome.Refused, $"{receipt.Reason}"),
        _ => (Outcome.Unknown, $"{receipt.Reason}"),
    };

    protected virtual IAsyncDisposable[] Subscribe() => [];

    /// <summary>Returns the live members that run workloads, including this node.</summary>
    protected IEnumerable<string> Peers()
        => mesh.Members.Where(member => member.State is MemberState.Alive or MemberState.Suspect && mesh.TryGetState<string>(member.Id, Worker.StartedKey, out _))
            .Select(static member => member.Id.Value);

    /// <summary>While silos join, Orleans can activate a grain twice. If it has no subscription yet, both activations would make one.</summary>
    protected async Task WaitForNodesAsync()
    {
        while (Peers().Count() < worker.AwaitedNodes && !worker.LoadEnded.IsCancellationRequested)
        {
            await Task.Delay(_period, worker.LoadEnded).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Runs a step three times a second until the load ends. A slow step delays the next one.</summary>
    protected async Task RepeatAsync(Func<Task> step)
    {
        while (!worker.LoadEnded.IsCancellationRequested)
        {
            await step();
            await Task.Delay(_period, worker.LoadEnded).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Starts an operation for each target three times a second, without waiting for earlier ones.</summary>
    protected Task SendAsync(Flow flow, Func<IEnumerable<string>> targets, Func<Note, Task<(Outcome, string)>> operation)
    {
        var number = 0L;
        return RepeatAsync(() =>
        {
            foreach (var target in targets())
            {
                _ = RecordAsync(flow, new Note(worker.Name, ++number, target), operation);
            }

            return Task.CompletedTask;
        });
    }

    /// <summary>Runs one operation and records its result. After an exception, the result is unknown.</summary>
    protected async Task RecordAsync(Flow flow, Note note, Func<Note, Task<(Outcome, string)>> operation)
    {
        var began = Clock.Now;
        try
        {
            var (outcome, detail) = await operation(note);
            worker.Record(new Sent(flow, note.Number, note.Key, began, outcome, detail));
        }
        catch (Exception exception)
        {
            worker.Record(new Sent(flow, note.Number, note.Key, began, Outcome.Unknown, $"{exception.GetType().Name}: {exception.Message}"));
        }
    }

    /// <summary>Returns a handler that records its messages.</summary>
    protected Func<Note, MeshMessage<Note>, CancellationToken, ValueTask> Recorder(Flow flow) => (note, _, _) =>
    {
        worker.Record(new Handled(flow, note.Sender, note.Number, note.Key, Clock.Now));
        return ValueTask.CompletedTask;
    };
}
