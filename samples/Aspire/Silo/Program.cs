using Auction;
using Chirps.Hosting;

var builder = WebApplication.CreateBuilder(args);
builder.AddTelemetry();
builder.UseOrleans(); // the settings from the app host select Chirps
builder.Services.AddHealthChecks().AddChirps();

var app = builder.Build();
app.MapHealthChecks("/health");
app.MapChirps();
app.MapGet("/", () => Results.Redirect("/chirps/"));
app.Run();
