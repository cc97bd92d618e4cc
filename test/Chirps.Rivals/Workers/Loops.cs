using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Chirps.Rivals.Workers;

/// <summary>Repeats an operation in concurrent loops.</summary>
internal static class Loops
{
    /// <summary>Runs until the time is over or <paramref name="limit"/> operations are done. With one loop, each operation is timed.</summary>
    public static async Task<Measurement> RunAsync(int loops, TimeSpan time, Func<ValueTask> operation, long limit = long.MaxValue)
    {
        var times = new List<double>(loops == 1 ? 100_000 : 0);
        var allocated = GC.GetTotalAllocatedBytes(precise: true);
        var start = Stopwatch.GetTimestamp();
        var counts = await Task.WhenAll(Enumerable.Range(0, loops).Select(_ => Task.Run(LoopAsync))).WaitAsync(time + WorkerProcess.Timeout);
        return Measurement.Of(counts.Sum(), Stopwatch.GetElapsedTime(start), times, GC.GetTotalAllocatedBytes(precise: true) - allocated);

        async Task<long> LoopAsync()
        {
            var count = 0L;
            for (var now = Stopwatch.GetTimestamp(); count < limit / loops && Stopwatch.GetElapsedTime(start, now) < time; now = Stopwatch.GetTimestamp())
            {
                await operation();
                count++;
                if (loops == 1)
                {
                    times.Add(Stopwatch.GetElapsedTime(now).TotalMicroseconds);
                }
            }

            return count;
        }
    }

    /// <summary>Starts so many operations a second, whether or not the earlier ones have ended, and times each from its start.</summary>
    public static async Task<Measurement> RunAtRateAsync(int rate, TimeSpan time, Func<ValueTask> operation)
    {
        var (start, operations) = (Stopwatch.GetTimestamp(), new Task<double>[(int)(rate * time.TotalSeconds)]);
        await Task.Factory.StartNew(StartAll, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        return Measurement.Of(operations.Length, time, [.. await Task.WhenAll(operations).WaitAsync(WorkerProcess.Timeout)], allocated: 0);

        void StartAll()
        {
            for (var number = 0; number < operations.Length; number++)
            {
                if ((number * 1e6 / rate) - Stopwatch.GetElapsedTime(start).TotalMicroseconds is > 0 and var early)
                {
                    _ = Sleep((uint)early);
                }

                operations[number] = TimeAsync(Stopwatch.GetTimestamp());
            }
        }

        async Task<double> TimeAsync(long begun)
        {
            await operation();
            return Stopwatch.GetElapsedTime(begun).TotalMicroseconds;
        }
    }

    /// <summary>The runtime cannot wait for less than a millisecond without taking a core.</summary>
    [DllImport("libc", EntryPoint = "usleep"), DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Sleep(uint microseconds);
}
