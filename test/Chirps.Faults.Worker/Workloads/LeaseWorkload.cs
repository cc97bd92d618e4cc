using System.Text.Json;

namespace Chirps.Faults.Workloads;

/// <summary>Competes for a lease that changes hands constantly and for one that stays, and raises an agreed counter.</summary>
public sealed class LeaseWorkload(Worker worker, IMesh mesh, ILeases leases, IAgreedValues values) : Workload(worker, mesh)
{
    private static readonly TimeSpan _checkPeriod = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _stopTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _valueTimeout = TimeSpan.FromSeconds(5);

    private long _writes;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(
        RepeatAsync(() => IgnoreCancellationAsync(TakeTurnAsync())),
        IgnoreCancellationAsync(leases.LeadAsync("leader", LeadAsync, stoppingToken)),
        RepeatAsync(RaiseCounterAsync));

    private static async Task IgnoreCancellationAsync(Task task)
    {
        try
        {
            await task;
        }
        catch (OperationCanceledException)
        {
            // The load has ended.
        }
    }

    private async Task TakeTurnAsync()
    {
        await using var lease = await leases.AcquireAsync("turn", Worker.LoadEnded);
        var began = Clock.Now;
        await Task.Delay(_checkPeriod);
        RecordIfHeld(lease, began);
    }

    private async Task LeadAsync(Lease lease, CancellationToken lost)
    {
        var began = Clock.Now;
        while (RecordIfHeld(lease, began))
        {
            await Task.Delay(_checkPeriod, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (lost.IsCancellationRequested)
            {
                break;
            }
        }

        if (Worker.StopsSlowly)
        {
            await Task.Delay(_stopTime, CancellationToken.None);
            Worker.Record(new Held(lease.Name, lease.Fence, began));
        }
    }

    private bool RecordIfHeld(Lease lease, double began)
    {
        // The entry takes its time before the check, so a pause in between cannot make it claim too much.
        var entry = new Held(lease.Name, lease.Fence, began);
        if (!lease.IsHeld)
        {
            return false;
        }

        Worker.Record(entry);
        return true;
    }

    private async Task RaiseCounterAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Worker.LoadEnded);
        timeout.CancelAfter(_valueTimeout);
        Counter? next = null;
        var began = Clock.Now;
        try
        {
            var stored = await values.ReadAsync("counter", timeout.Token);
            var current = stored.Version == 0 ? new Counter(0, "") : JsonSerializer.Deserialize<Counter>(stored.Value.Span)!;
            Worker.Record(new CounterRead(current.Count, current.Token, began));

            (next, began) = (new Counter(current.Count + 1, $"{Worker.Name}/{++_writes}"), Clock.Now);
            var write = await values.WriteAsync("counter", JsonSerializer.SerializeToUtf8Bytes(next), stored.Version, timeout.Token);
            Worker.Record(new CounterWritten(next.Count, next.Token, began, write.IsWritten ? Outcome.Confirmed : Outcome.Refused));
        }
        catch (Exception) when (next is not null)
        {
            Worker.Record(new CounterWritten(next.Count, next.Token, began, Outcome.Unknown));
        }
        catch (OperationCanceledException)
        {
            // A read without an answer claims nothing.
        }
    }

    private sealed record Counter(long Count, string Token);
}
