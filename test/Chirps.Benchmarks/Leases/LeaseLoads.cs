using System.Diagnostics;

namespace Chirps.Benchmarks.Leases;

/// <summary>The large loads of <see cref="LeaseLoadBench"/>, in the process that causes them. Each returns a sentence with its result.</summary>
internal sealed class LeaseLoads(ILeases leases, IAgreedValues values)
{
    private const int LargeValueBytes = 1 << 20;

    /// <summary>Runs a load while an unrelated lease is held.</summary>
    public async Task<string> RunAsync(string load, int count, TimeSpan timeout)
    {
        using var stop = new CancellationTokenSource(timeout);
        await using var unrelated = await leases.AcquireAsync("unrelated");
        var result = load switch
        {
            "writes-in-turn" => await WriteAsync(count, atATime: 1, stop.Token),
            "writes-at-once" => await WriteAsync(count, atATime: count, stop.Token),
            "rewrites" => await RewriteAsync(count, stop.Token),
            "large-watches" => await WatchLargeAsync(count, stop.Token),
            "watches" => await WatchManyAsync(count, stop.Token),
            "handover" => await HandOverAsync(count, stop.Token),
            "list" => await ListAsync(count, nameLength: 10, stop.Token),
            "list-long-names" => await ListAsync(count, nameLength: 1000, stop.Token),
            _ => throw new InvalidOperationException(load),
        };
        var isHeld = unrelated.IsHeld;
        await stop.CancelAsync();
        return $"{result}; an unrelated lease was {(isHeld ? "kept" : "LOST")}";
    }

    private static async Task<string> SummarizeAsync(IEnumerable<Task> calls)
    {
        var watch = Stopwatch.StartNew();
        var tasks = calls.ToArray();
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return FormattableString.Invariant(
            $"{tasks.Count(static task => task.IsCompletedSuccessfully)} done, {tasks.Count(static task => task.IsFaulted)} refused in {watch.Elapsed.TotalSeconds:F2} s");
    }

    private async Task<string> WriteAsync(int count, int atATime, CancellationToken stop)
    {
        var value = new byte[LargeValueBytes];
        using var turn = new SemaphoreSlim(atATime);
        return await SummarizeAsync(Enumerable.Range(0, count).Select(async number =>
        {
            await turn.WaitAsync(stop);
            try
            {
                await values.WriteAsync($"large-{number}", value, cancellationToken: stop);
            }
            finally
            {
                turn.Release();
            }
        }));
    }

    /// <summary>Writes as many large values at once as the voters hold by default, several times.</summary>
    private async Task<string> RewriteAsync(int rounds, CancellationToken stop)
    {
        var value = new byte[LargeValueBytes];
        return await SummarizeAsync(Enumerable.Range(0, 31).Select(async number =>
        {
            for (var (round, version) = (0, 0L); round < rounds; round++)
            {
                version = (await values.WriteAsync($"large-{number}", value, version, stop)).Version;
            }
        }));
    }

    private async Task<string> WatchLargeAsync(int count, CancellationToken stop)
    {
        await values.WriteAsync("large", new byte[LargeValueBytes], cancellationToken: stop);
        return await SummarizeAsync(Enumerable.Range(0, count).Select(_ => values.WatchAsync("large", stop).FirstAsync(stop).AsTask()));
    }

    private async Task<string> WatchManyAsync(int count, CancellationToken stop)
    {
        var watches = Enumerable.Range(0, count).Select(number => values.WatchAsync($"small-{number}", stop).CountAsync(stop).AsTask()).ToArray();
        await Task.Delay(TimeSpan.FromSeconds(6), stop);
        return $"{watches.Count(static watch => watch.IsFaulted)} refused";
    }

    private async Task<string> HandOverAsync(int count, CancellationToken stop)
    {
        const int Measured = 300;
        var first = await leases.AcquireAsync("queue", stop);
        var (granted, measured) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        for (var waiter = 0; waiter < count; waiter++)
        {
            _ = WaitAsync();
        }

        while ((await leases.ListAsync(stop)).First(static lease => lease.Name == "queue").Waiting.Count < count)
        {
            await Task.Delay(100, stop);
        }

        await Task.Delay(1000, stop);
        var watch = Stopwatch.StartNew();
        await first.DisposeAsync();
        await measured.Task.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return FormattableString.Invariant($"{watch.Elapsed.TotalMilliseconds / granted:F2} ms for each handover");

        async Task WaitAsync()
        {
            await using var lease = await leases.AcquireAsync("queue", stop);
            if (Interlocked.Increment(ref granted) == Measured)
            {
                measured.SetResult();
            }
        }
    }

    private async Task<string> ListAsync(int count, int nameLength, CancellationToken stop)
    {
        var options = new ParallelOptions { MaxDegreeOfParallelism = 256, CancellationToken = stop };
        var lasting = leases.WithLeaseTime(TimeSpan.FromMinutes(10));
        await Parallel.ForAsync(0, count, options, async (number, token) => await lasting.AcquireAsync($"{number}".PadLeft(nameLength, 'x'), token));
        var watch = Stopwatch.StartNew();
        var listed = (await leases.ListAsync(stop)).Count(lease => lease.Name.Length == nameLength);
        return FormattableString.Invariant($"{listed} listed in {watch.Elapsed.TotalSeconds:F2} s");
    }
}
