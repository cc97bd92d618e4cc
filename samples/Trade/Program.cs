using Chirps;
using Chirps.Grains;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;

var cluster = args is [var name, ..] && !name.StartsWith('-') ? name : "us";
var port = cluster == "us" ? 0 : 1; // both clusters run on one machine
var builder = Host.CreateApplicationBuilder([.. args.Where(arg => arg != cluster)]);
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.UseOrleans(silo => silo
    .UseLocalhostClustering(11111 + port, 30000 + port, clusterId: cluster, serviceId: "trade")
    .AddChirps()
    .AddChirpsClusters(clusters => clusters.Open<IMarket>()));
builder.Services.AddHostedService<Trader>();
builder.Build().Run();

/// <summary>The market for one product in one cluster.</summary>
interface IMarket : IGrainWithStringKey
{
    [ReadOnly]
    Task<int> Price();

    /// <summary>Buys one piece and returns the price. Repeating an order has no further effect.</summary>
    Task<int> Buy(Guid order);
}

sealed class Market : Grain, IMarket
{
    private readonly Dictionary<Guid, int> _sold = [];
    private int _price = Random.Shared.Next(10, 20);

    public Task<int> Price() => Task.FromResult(_price);

    public Task<int> Buy(Guid order)
    {
        if (!_sold.TryGetValue(order, out var paid))
        {
            _sold[order] = paid = _price++; // demand raises the price
            Console.WriteLine($"sold for {paid} to {ClusterCaller.Current?.Cluster ?? "a trader of this cluster"}");
        }

        return Task.FromResult(paid);
    }
}

/// <summary>Buys tea where it is cheapest.</summary>
sealed class Trader(IClusters clusters) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stop)
    {
        var order = Guid.NewGuid();
        while (true)
        {
            await Task.Delay(1000, stop);
            try
            {
                var markets = clusters.Known.Where(one => one.Nodes.Count > 0).Select(one => (one.Name, Grain: clusters[one.Name].GetGrain<IMarket>("tea"))).ToList();
                var offers = await Task.WhenAll(markets.Select(async market => (market.Name, market.Grain, Price: await market.Grain.Price())));
                if (offers.Length > 0)
                {
                    var best = offers.MinBy(offer => offer.Price);
                    Console.WriteLine($"bought in {best.Name} for {await best.Grain.Buy(order)}");
                    order = Guid.NewGuid();
                }
            }
            catch (ClusterCallException exception)
            {
                Console.WriteLine(exception.Message);
                if (exception.MayHaveBeenExecuted)
                {
                    order = Guid.NewGuid(); // do not repeat the order on another market
                }
            }
        }
    }
}
