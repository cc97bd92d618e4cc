using Chirps.Channels.Backend;
using Chirps.Channels.Groups;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed;
using Chirps.Iggy.Durable;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting.Schedules;

/// <summary>Publishes the occurrences of a recurring message while this node has its seat. It stores the progress after each one, so a crash repeats an occurrence with the same id.</summary>
internal sealed partial class RecurringPublisher(RecurringRule rule, Func<ChannelBackend?> find, Func<DateTimeOffset, OutgoingMessage> prepare, ILogger log) : IHandler
{
    private static readonly TimeSpan _failurePause = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource<Task> _leaving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile GroupMember? _member;
    private bool _isLeaving;

    public Task Ended => _leaving.Task.Unwrap();

    public void Start()
    {
        var backend = find() ?? throw new InvalidOperationException("This node has no route for durable messages. Check Chirps:Routes.");
        var time = backend.Reading.Time;
        if (new CronSchedule(rule.Schedule, rule.Zone, time.GetUtcNow()).RestrictsBothDays)
        {
            LogBothDays(log, rule.Name, rule.Schedule);
        }

        backend.Use();
        var startedAt = time.GetTimestamp();
        _member = TimerSeat.Join(backend.Reading, $"recurring/{rule.Name}", revoked => RunAsync(backend, startedAt, revoked));
    }

    public void BeginStop()
    {
        if (!Interlocked.Exchange(ref _isLeaving, true))
        {
            _leaving.SetResult(_member?.DisposeAsync().AsTask() ?? Task.CompletedTask);
        }
    }

    public Task DrainAsync(CancellationToken cancellationToken) => Ended.WaitAsync(cancellationToken);

    public void Dispose() => BeginStop();

    public ValueTask DisposeAsync()
    {
        BeginStop();
        return new ValueTask(Ended);
    }

    private async Task RunAsync(ChannelBackend backend, long startTimestamp, CancellationToken revoked)
    {
        var services = backend.Reading;
        using var problem = services.Health.Track(ProblemKind.Timed, $"the recurring message {rule.Name}");
        DateTimeOffset? startedAt = null;
        while (!revoked.IsCancellationRequested)
        {
            var reconnected = services.ServerChanged;
            var pause = _failurePause;
            try
            {
                var store = services.Source.Required();
                var now = await backend.Delayed.Clock.ReadAsync(store, revoked).ConfigureAwait(false);
                startedAt ??= now - services.Time.GetElapsedTime(startTimestamp);
                var records = new RecurringLog(store, TimedChannels.RecurringPrefix + rule.Name);
                var stored = await records.ReadAsync(revoked).ConfigureAwait(false);
                if (stored is null)
                {
                    // It is new, or its progress is lost. One message then stands for all occurrences so far.
                    var createdAt = await records.CreatedAtAsync(revoked).ConfigureAwait(false);
                    stored = rule.ProgressSince(createdAt < startedAt ? createdAt.Value : startedAt.Value);
                    await records.WriteAsync(stored, revoked).ConfigureAwait(false);
                    startedAt = now;
                }

                var next = await TakeAsync(rule.Decide(now, startedAt.Value, stored), backend, records, stored, revoked).ConfigureAwait(false);
                var milliseconds = Math.Ceiling((next - backend.Delayed.Clock.Estimate).TotalMilliseconds);
                pause = TimeSpan.FromMilliseconds(Math.Clamp(milliseconds, 0, StoreClock.ReadInterval.TotalMilliseconds));
                problem.Clear();
            }
            catch (ChannelException refused)
            {
                problem.Fail(refused.Message, services.Connection, DurableProblem.SilenceTime);
            }
            catch (Exception exception)
            {
                services.Report(problem, exception);
            }

            await services.PauseAsync(pause, [reconnected], revoked).ConfigureAwait(false);
        }
    }

    /// <returns>When the next step is due.</returns>
    private async Task<DateTimeOffset> TakeAsync(ScheduleStep step, ChannelBackend backend, RecurringLog records, RecurringProgress stored, CancellationToken revoked)
    {
        switch (step)
        {
            case ScheduleStep.Begin begin:
                await records.WriteAsync(RecurringRule.ToStored(begin.Progress, stored.LastDueAt), revoked).ConfigureAwait(false);
                return begin.Progress.Next;
            case ScheduleStep.Run run:
                await backend.Delayed.Writer.WriteAsync(prepare(run.DueAt), deadline: null, revoked).ConfigureAwait(false);
                await records.WriteAsync(RecurringRule.ToStored(run.Progress, run.DueAt), revoked).ConfigureAwait(false);
                return run.Progress.Next;
            default:
                return ((ScheduleStep.Wait)step).Until;
        }
    }

    [LoggerMessage(3340, LogLevel.Warning, "Recurring message {Name}: '{Schedule}' is due only when both the day of the month and the day of the week match. In crontab, one of them is enough")]
    private static partial void LogBothDays(ILogger logger, string name, string schedule);
}
