using Chirps.Consensus;
using Chirps.Hosting;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>The examples of docs/reference/leases.md.</summary>
internal static class LeaseExample
{
    public static void Configure(HostApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddChirps(builder.Configuration).AddChirpsConsensus();
        // </sample>
    }

    public static async Task UseAsync(ILeases leases, Store store, string row, CancellationToken stop)
    {
        // <sample>
        // One holder in the mesh. The call waits in line while others hold the lease.
        await using (var lease = await leases.AcquireAsync("tenant/42", stop))
        {
            await store.WriteAsync(row, lease.Fence, lease.Lost);      // the store refuses older fences
        }

        // One node at a time does the work. All nodes that can do it call this.
        await leases.LeadAsync("reports", (lease, lost) => MakeReportsAsync(lost), stop);

        // 64 shards, each on one node. They move only when nodes come or go.
        await leases.ShareAsync("orders", 64, (shard, lease, lost) => ConsumeAsync(shard, lost), stop);
        // </sample>
    }

    public static async Task LeadLongerAsync(ILeases leases, CancellationToken stop)
    {
        // <sample>
        await leases.WithLeaseTime(TimeSpan.FromSeconds(30)).LeadAsync("reports", (lease, lost) => MakeReportsAsync(lost), stop);
        // </sample>
    }

    public static async Task ScheduleAsync(ILeases leases, CancellationToken stop)
    {
        // <sample>
        // Every night at 03:00 UTC, on one of the nodes that call this.
        await leases.ScheduleAsync("nightly", "0 3 * * *", (run, lost) => BackUpAsync(run.DueAt, lost), stop);

        // On working days at 07:30 in Berlin.
        var zone = OperatingSystem.IsWindows() ? "W. Europe Standard Time" : "Europe/Berlin";
        var berlin = new ScheduleOptions { TimeZone = TimeZoneInfo.FindSystemTimeZoneById(zone) };
        await leases.ScheduleAsync("reports", "30 7 * * MON-FRI", (run, lost) => MakeReportsAsync(lost), berlin, stop);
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
