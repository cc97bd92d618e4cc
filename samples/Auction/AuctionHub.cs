using Chirps;
using Medallion.Threading;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Caching.Hybrid;

namespace Auction;

/// <summary>An ordinary hub. It uses <see cref="IMesh"/> only to show which instance has answered.</summary>
public sealed class AuctionHub(Database database, HybridCache cache, IDistributedLockProvider locks, IMesh mesh) : Hub
{
    private const string Lot = "teapot";

    public override Task OnConnectedAsync() => Groups.AddToGroupAsync(Context.ConnectionId, Lot);

    public async Task Bid(string bidder)
    {
        // Without the lock, two instances could read the same price, and one bid would be lost.
        await using var held = await locks.AcquireLockAsync(Lot, TimeSpan.FromSeconds(10), Context.ConnectionAborted);
        var price = await database.ReadPriceAsync(held.HandleLostToken) + 1;
        await database.WritePriceAsync(price, held.HandleLostToken);

        await cache.RemoveAsync(Lot);
        await Clients.Group(Lot).SendAsync("bid", bidder, price, mesh.Self.Id.Value);
    }

    public async Task<object> Look()
    {
        var cached = await cache.GetOrCreateAsync(Lot, async stop => new CachedPrice(await database.ReadPriceAsync(stop), DateTimeOffset.UtcNow));
        return new { cached.Price, cached.LoadedAt, Instance = mesh.Self.Id.Value, Members = mesh.Members.Select(member => new { Id = member.Id.Value, State = $"{member.State}" }) };
    }

    private sealed record CachedPrice(int Price, DateTimeOffset LoadedAt);
}
