using Medallion.Threading;

namespace Chirps.Faults.Workloads;

/// <summary>Competes for a lock, and relies only on what its handle tells.</summary>
public sealed class LockWorkload(Worker worker, IMesh mesh, IDistributedLockProvider locks) : Workload(worker, mesh)
{
    private static readonly TimeSpan _holdTime = TimeSpan.FromMilliseconds(100);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => RepeatAsync(async () =>
    {
        try
        {
            await using var held = await locks.AcquireLockAsync("lock", cancellationToken: Worker.LoadEnded);
            var began = Clock.Now;
            await Task.Delay(_holdTime, CancellationToken.None);

            // The entry takes its time before the check, so a pause in between cannot make it claim too much.
            var entry = new Locked(began);
            if (!held.HandleLostToken.IsCancellationRequested)
            {
                Worker.Record(entry);
            }
        }
        catch (OperationCanceledException)
        {
            // The load has ended.
        }
    });
}
