#if TIMED
namespace Chirps.Faults.Workloads;

/// <summary>Delays messages, cancels others before their time, and handles a recurring message.</summary>
public sealed class TimedWorkload(Worker worker, IMesh mesh) : Workload(worker, mesh)
{
    /// <summary>The channel of the recurring message.</summary>
    public const string Channel = "ticks";

    private const string Reminders = "reminders";

    private static readonly TimeSpan _delay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _canceledDelay = TimeSpan.FromSeconds(2);

    protected override IAsyncDisposable[] Subscribe()
        => [Mesh.Consume<Reminder>(Reminders, "timed", RemindAsync), Mesh.Consume<RecurringMessage>(Channel, "timed", TickAsync)];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Mesh.Joined.WaitAsync(stoppingToken);
        await Task.WhenAll(SendAsync(Flow.Delayed, static () => [""], DelayAsync), SendAsync(Flow.Canceled, static () => [""], DelayAndCancelAsync));
    }

    private async Task<(Outcome, string)> DelayAsync(Note note)
    {
        var dueAt = DateTimeOffset.UtcNow + _delay;
        await Mesh.PublishAtAsync(Reminders, new Reminder(Flow.Delayed, note, dueAt), dueAt);
        return (Outcome.Confirmed, "");
    }

    private async Task<(Outcome, string)> DelayAndCancelAsync(Note note)
    {
        var dueAt = DateTimeOffset.UtcNow + _canceledDelay;
        await Mesh.CancelDelayedAsync(await Mesh.PublishAtAsync(Reminders, new Reminder(Flow.Canceled, note, dueAt), dueAt));
        return DateTimeOffset.UtcNow < dueAt ? (Outcome.Confirmed, "") : (Outcome.Unknown, "canceled after its time");
    }

    private ValueTask RemindAsync(Reminder reminder, MeshMessage<Reminder> message, CancellationToken cancellationToken)
    {
        RecordIfEarly(reminder.DueAt, message.StoredAt);
        Worker.Record(new Handled(reminder.Flow, reminder.Note.Sender, reminder.Note.Number, reminder.Note.Key, Clock.Now));
        return ValueTask.CompletedTask;
    }

    private ValueTask TickAsync(RecurringMessage tick, MeshMessage<RecurringMessage> message, CancellationToken cancellationToken)
    {
        RecordIfEarly(tick.DueAt, message.StoredAt);
        Worker.Record(new Occurred(tick.DueAt.ToUnixTimeSeconds() / Occurred.PeriodSeconds, (DateTimeOffset.UtcNow - tick.DueAt).TotalSeconds));
        return ValueTask.CompletedTask;
    }

    private void RecordIfEarly(DateTimeOffset dueAt, DateTimeOffset? storedAt)
    {
        if (storedAt < dueAt)
        {
            Worker.Record(new PublishedEarly((dueAt - storedAt.Value).TotalSeconds));
        }
    }

    public sealed record Reminder(Flow Flow, Note Note, DateTimeOffset DueAt);
}
#endif
