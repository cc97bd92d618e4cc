using Auction;
using Chirps.DistributedLock;
using Chirps.FusionCache;
using Chirps.Hosting;
using Chirps.SignalR;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning).AddFilter("ZiggyCreatures", LogLevel.Warning);
builder.Services.AddSingleton<Database>();

builder.Services.AddChirps(builder.Configuration);
builder.Services.AddSignalR().AddChirps();
builder.Services.AddFusionCache().WithChirpsBackplane();
builder.Services.AddChirpsDistributedLocks(leaseTime: TimeSpan.FromSeconds(5)); // short, so that you need not wait if you kill the holder

var app = builder.Build();
app.MapHub<AuctionHub>("/auction");
app.MapGet("/", () => Results.Stream(typeof(AuctionHub).Assembly.GetManifestResourceStream("index.html")!, "text/html"));
app.MapChirps();
app.Run();
