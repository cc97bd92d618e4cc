using Chirps.Consensus;
using Chirps.Hosting;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>The examples of docs/reference/leases.md, values-and-owners.md and schedules.md.</summary>
internal static class LeaseExample
{
    public static void Configure(HostApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddChirps(builder.Configuration).AddChirpsConsensus();
        builder.Services.AddLeader<Reports>("reports");
        // </sample>

        // <sample>
        builder.Services.AddShards<Shipping>("orders", 64);
        // </sample>
    }

    public static void LeadLonger(HostApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddLeader<Reports>("reports", leaseTime: TimeSpan.FromSeconds(30));
        // </sample>
    }

    public static void Schedule(HostApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddChirps(builder.Configuration).AddChirpsConsensus();
        builder.Services.AddSchedule<Backup>("nightly", "0 3 * * *");      // every night at 03:00 UTC
        // </sample>

        // <sample>
        var zone = OperatingSystem.IsWindows() ? "W. Europe Standard Time" : "Europe/Berlin";
        var berlin = new ScheduleOptions { TimeZone = TimeZoneInfo.FindSystemTimeZoneById(zone) };
        builder.Services.AddSchedule<Backup>("morning", "30 7 * * MON-FRI", berlin);
        // </sample>
    }

    public static async Task UseAsync(ILeases leases, Store store, string row, CancellationToken stop)
    {
        // <sample>
        await using (var lease = await leases.AcquireAsync("tenant/42", stop))
        {
            await store.WriteAsync(row, lease.Fence, lease.Lost);      // the store refuses older fences
        }
        // </sample>

        // <sample>
        await leases.LeadAsync("reports", (lease, lost) => MakeReportsAsync(lost), stop);
        // </sample>

        // <sample>
        await leases.ScheduleAsync("nightly", "0 3 * * *", (run, lost) => BackUpAsync(run.DueAt, lost), stop);
        // </sample>
    }

    public static async Task<AgreedWrite> AgreeAsync(IAgreedValues values, CancellationToken stop)
    {
        // <sample>
        var present = await values.ReadAsync("limits", stop);
        var written = await values.WriteAsync("limits", "{\"orders\":100}"u8.ToArray(), present.Version, stop);
        // </sample>
        return written;
    }

    public static async Task<(NodeId Owner, decimal Price)> OwnAsync(IOwners owners, CancellationToken stop)
    {
        // <sample>
        var owner = owners.Current.OwnerOf("customer/17");
        var price = await owners.RequestAsync<string, decimal>("customer/17", "price", "quotes", cancellationToken: stop);
        await foreach (var change in owners.WatchAsync(stop))
        {
            await MoveAsync(change.Before, change.After);
        }
        // </sample>

        return (owner, price);
    }

    private static Task MakeReportsAsync(CancellationToken lost) => Console.Out.WriteLineAsync("reports".AsMemory(), lost);

    private static Task BackUpAsync(DateTimeOffset day, CancellationToken lost) => Console.Out.WriteLineAsync($"backup of {day}".AsMemory(), lost);

    private static Task ConsumeAsync(int shard, CancellationToken lost) => Console.Out.WriteLineAsync($"orders of shard {shard}".AsMemory(), lost);

    private static Task MoveAsync(OwnerView before, OwnerView after) => Console.Out.WriteLineAsync($"{before}, then {after}");

    // <sample>
    public sealed class Reports : IMeshLeader
    {
        public async Task RunAsync(Lease lease, CancellationToken cancellationToken)
        {
            while (true)
            {
                await MakeReportsAsync(cancellationToken);
                await Task.Delay(TimeSpan.FromMinutes(1), cancellationToken);
            }
        }
    }
    // </sample>

    // <sample>
    public sealed class Shipping : IMeshShard
    {
        public Task RunAsync(int shard, Lease lease, CancellationToken cancellationToken)
            => ConsumeAsync(shard, cancellationToken);      // the orders with id % 64 == shard, until canceled
    }
    // </sample>

    // <sample>
    public sealed class Backup : IMeshJob
    {
        public Task RunAsync(ScheduledRun run, CancellationToken cancellationToken)
            => BackUpAsync(run.DueAt, cancellationToken);
    }
    // </sample>

    internal sealed class Store
    {
        private readonly Dictionary<string, long> _fences = [];

        public Task WriteAsync(string row, long fence, CancellationToken lost)
        {
            lost.ThrowIfCancellationRequested();
            _fences[row] = fence >= _fences.GetValueOrDefault(row) ? fence : throw new InvalidOperationException($"{row}: a newer holder has written");
            return Task.CompletedTask;
        }
    }
}
