using Chirps;

namespace TeaShop;

public sealed class PriceFeed(IMesh mesh) : IMeshLeader
{
    public async Task RunAsync(Lease lease, CancellationToken cancellationToken)
    {
        Console.WriteLine($"{mesh.Self.Id} runs the price feed, with fence {lease.Fence}");
        while (true)
        {
            var price = new Price("tea", Random.Shared.Next(3, 10));
            await mesh.EmitAsync(price, MessageProfile.Ephemeral, "prices", cancellationToken: cancellationToken);
            await Task.Delay(TimeSpan.FromSeconds(5), cancellationToken);
        }
    }
}
