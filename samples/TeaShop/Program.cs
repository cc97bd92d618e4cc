using Chirps.Clustering;
using Chirps.Consensus;
using Chirps.Grains;
using Chirps.Hosting;
using TeaShop;

var builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo => silo
    .AddChirps()
    .AddChirpsStreams("events")
    .UseChirpsClustering()
    .UseChirpsFailover()
    .UseChirpsNetworking(options => options.CloseSiloPort = true));
builder.Services.AddPrices();
builder.Services.AddOrders();
builder.Services.AddLeader<PriceFeed>("price-feed");

var app = builder.Build();
app.MapChirps();
app.MapCarts();
app.MapPrices();
app.MapStamps();
app.MapOrders();
Console.WriteLine($"Process {Environment.ProcessId}");
app.Run();
