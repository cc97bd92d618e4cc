using Chirps.DistributedLock;
using Chirps.FusionCache;
using Chirps.SignalR;

namespace Chirps.Faults.Workloads;

/// <summary>The workloads of the adapters for SignalR, FusionCache and DistributedLock.</summary>
public static class AdapterWorkloads
{
    public static void AddAdapterWorkloads(this WebApplicationBuilder builder)
    {
        builder.Logging.AddFilter("ZiggyCreatures", LogLevel.Warning);
        builder.Services.AddSignalR().AddChirps();
        builder.Services.AddFusionCache().WithChirpsBackplane();
        builder.Services.AddChirpsDistributedLocks(leaseTime: TimeSpan.Zero); // that of the other leases, which the freezes and partitions of the suite outlast
        builder.Services.AddHostedService<HubWorkload>().AddHostedService<CacheWorkload>().AddHostedService<LockWorkload>();
    }
}
