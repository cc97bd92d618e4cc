using System.Diagnostics;
using Chirps.Rivals.Clients;

namespace Chirps.Rivals.Workers;

/// <summary>Messages that are stored. Worker 0 publishes, and worker 1 consumes.</summary>
internal sealed class DurableWorkloads(IDurableClient client)
{
    private static readonly TimeSpan _attemptTimeout = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _drainTimeout = TimeSpan.FromSeconds(80);

    private readonly List<double> _delays = [];
    private long _newest;

    /// <summary>The time at which the newest message that <see cref="FollowAsync"/> has handled was published.</summary>
    public long Newest => Volatile.Read(ref _newest);

    public Task<int> CreateAsync(string channel) => client.CreateAsync(channel);

    public Task<Measurement> PublishAsync(string channel, int concurrency, TimeSpan time, long limit)
        => Loops.RunAsync(concurrency, time, () => client.PublishAsync(channel, Bodies.Unmarked), limit);

    /// <summary>New groups read the channel until the time is over. The rate counts from the first message to the last; the percentiles are the wait for the first.</summary>
    public async Task<Measurement> ConsumeBacklogAsync(string channel, long stored, TimeSpan time)
    {
        var allocated = GC.GetTotalAllocatedBytes(precise: true);
        var (count, reading, waits) = (0L, TimeSpan.Zero, new List<double>());
        for (var begin = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(begin) < time;)
        {
            var start = Stopwatch.GetTimestamp();
            var (from, to) = await ConsumeAsync(channel, $"g{start}", stored);
            count += stored;
            reading += Stopwatch.GetElapsedTime(from, to);
            waits.Add(Stopwatch.GetElapsedTime(start, from).TotalMicroseconds);
        }

        return Measurement.Of(count, reading, waits, GC.GetTotalAllocatedBytes(precise: true) - allocated);
    }

    /// <summary>One group reads the messages that were stored since its last time. The rate counts from the first of them to the last.</summary>
    public async Task<Measurement> DrainAsync(string channel, long stored)
    {
        var allocated = GC.GetTotalAllocatedBytes(precise: true);
        var (from, to) = await ConsumeAsync(channel, "drain", stored);
        return Measurement.Of(stored, Stopwatch.GetElapsedTime(from, to), [], GC.GetTotalAllocatedBytes(precise: true) - allocated);
    }

    /// <summary>Waits until <see cref="FollowAsync"/> has recorded so many messages, and returns their times.</summary>
    public async Task<Measurement> AwaitHandledAsync(int count)
    {
        using var timeout = new CancellationTokenSource(_drainTimeout);
        while (_delays.Count < count)
        {
            await Task.Delay(2, timeout.Token);
        }

        return TakeDelays();
    }

    /// <summary>Starts a consumer that records how long each message took from its publisher.</summary>
    public Task FollowAsync(string channel) => client.ConsumeAsync(channel, "live", message =>
    {
        var published = Bodies.TimeOf(message);
        lock (_delays)
        {
            _delays.Add(Stopwatch.GetElapsedTime(published).TotalMicroseconds);
            _newest = Math.Max(_newest, published);
        }
    });

    /// <summary>Returns the times that <see cref="FollowAsync"/> has recorded since the last call.</summary>
    public Measurement TakeDelays()
    {
        lock (_delays)
        {
            var delays = Measurement.Of(_delays.Count, TimeSpan.FromSeconds(1), _delays, allocated: 0);
            _delays.Clear();
            return delays;
        }
    }

    /// <summary>Publishes single messages with a pause between them, so that each finds an idle consumer.</summary>
    /// <returns>Their number.</returns>
    public async Task<int> PublishSlowlyAsync(string channel, TimeSpan time, bool inTransaction, int pauseMilliseconds = 3)
    {
        var count = 0;
        for (var start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time; await Task.Delay(pauseMilliseconds))
        {
            await (inTransaction ? client.CommitAsync(channel, Bodies.WithTime()) : client.PublishAsync(channel, Bodies.WithTime()));
            count++;
        }

        return count;
    }

    /// <summary>Publishes until a message is stored, and returns whether that happened in time.</summary>
    public async Task<bool> PublishUntilStoredAsync(string channel, TimeSpan time)
    {
        for (var start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time; await Task.Delay(50))
        {
            var attempt = client.PublishAsync(channel, Bodies.WithTime()).AsTask().WaitAsync(_attemptTimeout);
            await attempt.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (attempt.IsCompletedSuccessfully)
            {
                return true;
            }
        }

        return false;
    }

    /// <returns>When the first and the last message were handled.</returns>
    private async Task<(long First, long Last)> ConsumeAsync(string channel, string group, long stored)
    {
        var first = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        var last = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        var handled = 0L;
        var stop = await client.ConsumeAsync(channel, group, _ =>
        {
            var number = Interlocked.Increment(ref handled);
            if (number == 1)
            {
                first.SetResult(Stopwatch.GetTimestamp());
            }

            if (number == stored)
            {
                last.SetResult(Stopwatch.GetTimestamp());
            }
        });
        var times = (await first.Task.WaitAsync(WorkerProcess.Timeout), await last.Task.WaitAsync(_drainTimeout));
        await stop();
        return times;
    }
}
