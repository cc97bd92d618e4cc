using System.Net;
using Chirps.Dashboard;
using Chirps.Grains;
using Shop;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Microsoft.Hosting.Lifetime", LogLevel.Information);
var settings = builder.Configuration;
var primary = new IPEndPoint(IPAddress.Loopback, settings.GetValue("PrimaryPort", 11111));
builder.UseOrleans(silo => silo
    .UseLocalhostClustering(settings.GetValue("SiloPort", 11111), settings.GetValue("GatewayPort", 30000), primary)
    .AddChirps()            // the mesh node; its options are in the section "Chirps"
    .UseChirpsFailover()    // Orleans learns of a dead silo within seconds
    .AddChirpsDashboard()   // at /dashboard
    .AddChirpsStreams("events")
    .AddStartupTask(BillingGrain.StartAsync));
builder.Build().Run();
