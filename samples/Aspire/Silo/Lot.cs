using Chirps;
using Orleans.Streams;

namespace Auction;

/// <summary>Takes the bids of its stream, and records each new highest one in a durable channel.</summary>
[ImplicitStreamSubscription("bids")]
public sealed class Lot(IMesh mesh) : Grain, ILot
{
    private int _highest;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
        => this.GetStreamProvider("events").GetStream<int>("bids", this.GetPrimaryKeyString()).SubscribeAsync((bid, _) => TakeAsync(bid));

    public Task<int> HighestBid() => Task.FromResult(_highest);

    private async Task TakeAsync(int bid)
    {
        if (bid > _highest)
        {
            await mesh.PublishAsync("prices", $"{this.GetPrimaryKeyString()}: {bid}");
            _highest = bid;
        }
    }
}
