using Chirps.DistributedLock;
using Chirps.FusionCache;
using Chirps.Hosting;
using Chirps.SignalR;
using Medallion.Threading;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Documents;

/// <summary>The examples of signalr.md, fusion-cache.md and distributed-lock.md in docs/reference.</summary>
internal static class AdapterExample
{
    internal interface IDatabase
    {
        ValueTask<decimal> ReadPriceAsync(string item, CancellationToken stop);

        Task WritePriceAsync(string item, decimal price);

        Task CloseAuctionAsync(int id, CancellationToken stop);
    }

    public static void AddHubs(WebApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddChirps(builder.Configuration);
        builder.Services.AddSignalR().AddChirps();
        // </sample>
    }

    public static void AddCache(WebApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddChirps(builder.Configuration);
        builder.Services.AddFusionCache().WithChirpsBackplane();
        // </sample>
    }

    public static void AddLocks(WebApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddChirps(builder.Configuration);
        builder.Services.AddChirpsDistributedLocks();
        // </sample>
    }

    public static async Task UseCacheAsync(HybridCache cache, IDatabase database)
    {
        // <sample>
        // Each instance reads the database once, and then its own memory
        var price = await cache.GetOrCreateAsync("price:tea", stop => database.ReadPriceAsync("tea", stop));

        // After a change, every instance reads the database again
        await database.WritePriceAsync("tea", price + 1);
        await cache.RemoveAsync("price:tea");
        // </sample>
    }

    public static async Task UseLockAsync(IDistributedLockProvider locks, IDatabase database)
    {
        // <sample>
        await using var held = await locks.AcquireLockAsync("auction:7", TimeSpan.FromSeconds(10));
        await database.CloseAuctionAsync(7, held.HandleLostToken);
        // </sample>
    }

    public static async Task AddTopicAsync(IMeshSubscription rooms)
    {
        // <sample>
        using var kitchen = rooms.AddTopic("rooms.kitchen");
        await rooms.Announced;
        // </sample>
    }
}
