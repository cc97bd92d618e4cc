using Auction;
using Orleans.Streams;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.AddTelemetry();
builder.UseOrleansClient(); // the settings from the app host select Chirps
builder.Services.AddHealthChecks();

var app = builder.Build();
app.MapHealthChecks("/health");
app.MapGet("/", () => "POST /lots/vase/bids/12, then GET /lots/vase");
app.MapGet("/lots/{lot}", (string lot, IClusterClient client) => client.GetGrain<ILot>(lot).HighestBid());
app.MapPost("/lots/{lot}/bids/{bid}", (string lot, int bid, IClusterClient client) => client.GetStreamProvider("events").GetStream<int>("bids", lot).OnNextAsync(bid));
app.Run();
