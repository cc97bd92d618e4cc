using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed.Core;

namespace Chirps.Channels.Timed;

/// <summary>The work of the one node that forwards delayed messages. It runs a <see cref="DayWorker"/> for each day that has begun or is about to. Later days cost nothing.</summary>
internal sealed class DelayedOwner(ReadServices services, StoreLink link, StoreClock clock)
{
    /// <summary>A message that is overdue for this long is reported.</summary>
    public static readonly TimeSpan OverdueMax = TimeSpan.FromMinutes(1);

    /// <summary>How often it looks for days that a late writer has created again.</summary>
    private static readonly TimeSpan _listInterval = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _grace = TimeSpan.FromMilliseconds(ForwardPlan.GraceMilliseconds);

    private readonly long _startedAt = services.Time.GetTimestamp();
    private readonly ChangeSignal _caughtUp = new();
    private readonly SortedDictionary<DateOnly, (DayWorker Worker, Task Running)> _running = [];
    private readonly SortedSet<DateOnly> _found = [];
    private volatile DayWorker[] _workers = [];
    private (StoreConnection Connection, long At)? _listed;

    /// <summary>How long the oldest waiting message has been due. It grows even if forwarding hangs.</summary>
    public TimeSpan Overdue
    {
        get
        {
            var first = _workers.Select(static worker => worker.FirstDue).DefaultIfEmpty(long.MaxValue).Min();
            return TimeSpan.FromMilliseconds(Math.Max(0, clock.Estimate.ToUnixTimeMilliseconds() - first));
        }
    }

    /// <summary>Runs until the token is canceled.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        using var unopened = services.Health.Track(ProblemKind.Timed, "delayed messages");
        using var overdue = services.Health.Track(ProblemKind.Overdue);
        while (!stopping.IsCancellationRequested)
        {
            Task[] changes = [_caughtUp.Next, services.ServerChanged];
            try
            {
                await StartDaysAsync(services.Source.Required(), stopping).ConfigureAwait(false);
                unopened.Clear();
            }
            catch (Exception exception)
            {
                services.Report(unopened, exception);
            }

            // A new owner first gets the time for what fell due while no node ran.
            var isLate = Overdue >= OverdueMax && services.Time.GetElapsedTime(_startedAt) >= OverdueMax;
            overdue.Set(isLate ? Reason() : null);
            await services.PauseAsync(_checkInterval, changes, stopping).ConfigureAwait(false);
        }

        await Task.WhenAll(_running.Values.Select(static day => day.Running)).ConfigureAwait(false);
    }

    private string Reason()
        => _workers.Select(static worker => worker.Failure).FirstOrDefault(static why => why is not null) ?? "more are due than the store can take";

    private async Task StartDaysAsync(IChannelStore store, CancellationToken stopping)
    {
        foreach (var ended in _running.Where(static day => day.Value.Running.IsCompleted).ToArray())
        {
            _running.Remove(ended.Key);
        }

        _workers = [.. _running.Values.Select(static day => day.Worker)];
        var now = clock.IsRecent ? clock.Estimate : await clock.ReadAsync(store, stopping).ConfigureAwait(false);
        var last = TimedChannels.DayOf(now + _grace);
        if (_listed is not { } listed || listed.Connection != store.Connection || services.Time.GetElapsedTime(listed.At) >= _listInterval)
        {
            var channels = await store.ListAsync(stopping).ConfigureAwait(false);
            _found.UnionWith(TimedChannels.DaysAmong(channels).Where(day => day <= last));
            _listed = (store.Connection, services.Time.GetTimestamp());
        }

        // A reader cannot wait for a channel that does not exist, so those of the present are created.
        _found.UnionWith([TimedChannels.DayOf(now - _grace), last]);
        _found.ExceptWith(_running.Keys);

        // One after the other, so that a backlog of several days keeps its order, and fits into memory.
        if (_found.Count > 0 && _running.All(day => day.Key > _found.Min || day.Value.Worker.HasCaughtUp))
        {
            await StartAsync(_found.Min, stopping).ConfigureAwait(false);
        }
    }

    private async Task StartAsync(DateOnly day, CancellationToken stopping)
    {
        await link.PartitionsAsync(TimedChannels.Of(day), stopping).ConfigureAwait(false);
        var worker = new DayWorker(services, link, clock, day, _caughtUp);
        var running = Task.Run(() => services.GuardAsync("Forwarding delayed messages", () => worker.RunAsync(stopping), stopping), CancellationToken.None);
        _running[day] = (worker, running);
        _workers = [.. _workers, worker];
        _found.Remove(day);
    }
}
